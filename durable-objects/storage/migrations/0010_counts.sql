CREATE TABLE IF NOT EXISTS `counts` (
	`id` integer PRIMARY KEY NOT NULL,
	`at` integer NOT NULL,
	`counts` text NOT NULL
);
