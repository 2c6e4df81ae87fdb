CREATE TABLE `recent_requests` (
	`id` integer PRIMARY KEY NOT NULL,
	`requests` text NOT NULL
);
