ALTER TABLE notes ADD COLUMN created timestamptz NOT NULL DEFAULT now();
