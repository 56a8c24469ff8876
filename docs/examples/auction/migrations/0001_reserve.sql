ALTER TABLE `lots` ADD `reserve` integer DEFAULT 0 NOT NULL;
