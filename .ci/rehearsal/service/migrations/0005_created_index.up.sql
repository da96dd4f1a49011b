-- no transaction
CREATE INDEX CONCURRENTLY notes_by_age ON notes (owner, created);
