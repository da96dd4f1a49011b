CREATE TABLE notes (owner text, id text, body text NOT NULL, PRIMARY KEY (owner, id));
CREATE TABLE events (owner text, note text, PRIMARY KEY (owner, note));
