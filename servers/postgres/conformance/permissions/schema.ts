/** The objects on which permissions are drawn. */

export const SCHEMA = `
CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE team; CREATE ROLE keeper;
CREATE SCHEMA app AUTHORIZATION keeper;
GRANT ALL ON SCHEMA app TO PUBLIC;
SET search_path = app;
SET ROLE keeper;

CREATE TABLE docs (id int PRIMARY KEY, who text, org int);
CREATE TABLE notes (id int PRIMARY KEY, who text, org int);
CREATE TABLE parts (id int PRIMARY KEY, who text, org int) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (5);
CREATE TABLE high PARTITION OF parts DEFAULT;
INSERT INTO docs VALUES (1, 'ann', 1), (2, 'bob', 1), (3, 'keeper', 2), (4, NULL, 3);
INSERT INTO notes VALUES (1, 'bob', 2), (2, 'ann', 1), (5, 'team', 1);
INSERT INTO parts VALUES (1, 'ann', 2), (2, 'keeper', 1), (6, 'bob', 1);

CREATE VIEW plain AS SELECT * FROM docs;
CREATE VIEW invoker WITH (security_invoker) AS SELECT * FROM docs;
CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM notes WHERE org < 3 WITH CHECK OPTION;
CREATE VIEW stacked AS SELECT * FROM invoker;
CREATE MATERIALIZED VIEW saved AS SELECT * FROM notes;
CREATE SEQUENCE counter;
CREATE TYPE mood AS ENUM ('calm');

CREATE FUNCTION tenant() RETURNS int STABLE LANGUAGE sql
  AS $$SELECT current_setting('app.org', true)::int$$;
CREATE FUNCTION tenant_pl() RETURNS int STABLE LANGUAGE plpgsql
  AS $$BEGIN RETURN current_setting('app.org')::int; END$$;
CREATE FUNCTION as_owner() RETURNS SETOF docs SECURITY DEFINER LANGUAGE sql AS 'TABLE docs';
CREATE FUNCTION as_caller() RETURNS SETOF docs STABLE LANGUAGE sql AS 'TABLE docs';
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE PROCEDURE wipe() LANGUAGE sql AS 'DELETE FROM notes';
RESET ROLE`;

/** Lists what a statement has left in the tables. */
export const STORED_ROWS = `RESET SESSION AUTHORIZATION;
SELECT 'docs', id, org FROM docs UNION ALL SELECT 'notes', id, org FROM notes
UNION ALL SELECT 'parts', id, org FROM parts`;
