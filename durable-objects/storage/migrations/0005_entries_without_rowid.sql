CREATE TABLE `new_raft_entries` (
	`group_id` text NOT NULL,
	`entry_index` integer NOT NULL,
	`bytes` blob NOT NULL,
	`commit_index` integer DEFAULT 0 NOT NULL,
	PRIMARY KEY(`group_id`, `entry_index`)
) WITHOUT ROWID;
--> statement-breakpoint
INSERT INTO `new_raft_entries` SELECT `group_id`, `entry_index`, `bytes`, `commit_index` FROM `raft_entries`;
--> statement-breakpoint
DROP TABLE `raft_entries`;
--> statement-breakpoint
ALTER TABLE `new_raft_entries` RENAME TO `raft_entries`;
