-- Looks up rows of the catalogs by name: those that are copied from `listed` to `sought`.
-- What is named `lost…` returns the failures. The script also runs on PostgreSQL.
CREATE TABLE sought (catalog oid, id oid, subid int, alias text, subject text);

CREATE FUNCTION full_name(namespace oid, name name) RETURNS text RETURN format('%s.%I', namespace::regnamespace, name);

CREATE FUNCTION operand(type oid) RETURNS text RETURN CASE type WHEN 0 THEN 'NONE' ELSE type::regtype::text END;

CREATE VIEW listed (catalog, id, subid, alias, subject) AS
  SELECT tableoid, oid, 0, 'regtype', 'TYPE ' || full_name(typnamespace, typname) FROM pg_type
  UNION ALL SELECT tableoid, oid, 0, 'regprocedure', CASE prokind
      WHEN 'a' THEN format('AGGREGATE %s(%s)', full_name(pronamespace, proname),
        coalesce(nullif(pg_get_function_identity_arguments(oid), ''), '*'))
      WHEN 'p' THEN 'PROCEDURE ' || oid::regprocedure
      ELSE 'FUNCTION ' || oid::regprocedure END FROM pg_proc
  UNION ALL SELECT tableoid, oid, 0, 'regoperator', format('OPERATOR %s.%s (%s, %s)',
    oprnamespace::regnamespace, oprname, operand(oprleft), operand(oprright)) FROM pg_operator
  UNION ALL SELECT tableoid, oid, 0, 'regclass', CASE relkind
      WHEN 'r' THEN 'TABLE ' WHEN 'p' THEN 'TABLE ' WHEN 'v' THEN 'VIEW ' WHEN 'S' THEN 'SEQUENCE '
      WHEN 'i' THEN 'INDEX ' WHEN 'I' THEN 'INDEX ' WHEN 'm' THEN 'MATERIALIZED VIEW '
      WHEN 'f' THEN 'FOREIGN TABLE ' END || full_name(relnamespace, relname) FROM pg_class
  UNION ALL SELECT c.tableoid, c.oid, attnum, NULL, format('COLUMN %s.%I', c.oid::regclass, attname)
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
    WHERE NOT attisdropped AND relkind NOT IN ('i', 'I', 'S', 't')
  UNION ALL SELECT tableoid, oid, 0, 'regnamespace', format('SCHEMA %I', nspname) FROM pg_namespace
  UNION ALL SELECT tableoid, oid, 0, 'regrole', format('ROLE %I', rolname) FROM pg_authid
  UNION ALL SELECT tableoid, oid, 0, 'regcollation', 'COLLATION ' || full_name(collnamespace, collname)
    FROM pg_collation WHERE collencoding IN (-1, 6)
  UNION ALL SELECT tableoid, oid, 0, 'regconfig', 'TEXT SEARCH CONFIGURATION ' || full_name(cfgnamespace, cfgname) FROM pg_ts_config
  UNION ALL SELECT tableoid, oid, 0, 'regdictionary', 'TEXT SEARCH DICTIONARY ' || full_name(dictnamespace, dictname) FROM pg_ts_dict
  UNION ALL SELECT tableoid, oid, 0, NULL, 'TEXT SEARCH PARSER ' || full_name(prsnamespace, prsname) FROM pg_ts_parser
  UNION ALL SELECT tableoid, oid, 0, NULL, 'TEXT SEARCH TEMPLATE ' || full_name(tmplnamespace, tmplname) FROM pg_ts_template
  UNION ALL SELECT tableoid, oid, 0, NULL, format('CAST (%s AS %s)', castsource::regtype, casttarget::regtype) FROM pg_cast
  UNION ALL SELECT tableoid, oid, 0, NULL, format('CONSTRAINT %I ON %s', conname,
    CASE contypid WHEN 0 THEN conrelid::regclass::text ELSE 'DOMAIN ' || contypid::regtype END) FROM pg_constraint
  UNION ALL SELECT tableoid, oid, 0, NULL, format('TRIGGER %I ON %s', tgname, tgrelid::regclass) FROM pg_trigger
  UNION ALL SELECT tableoid, oid, 0, NULL, format('RULE %I ON %s', rulename, ev_class::regclass) FROM pg_rewrite
  UNION ALL SELECT tableoid, oid, 0, NULL, format('POLICY %I ON %s', polname, polrelid::regclass) FROM pg_policy
  UNION ALL SELECT c.tableoid, c.oid, 0, NULL, format('OPERATOR CLASS %s USING %I', full_name(opcnamespace, opcname), amname)
    FROM pg_opclass c LEFT JOIN pg_am m ON m.oid = opcmethod
  UNION ALL SELECT f.tableoid, f.oid, 0, NULL, format('OPERATOR FAMILY %s USING %I', full_name(opfnamespace, opfname), amname)
    FROM pg_opfamily f LEFT JOIN pg_am m ON m.oid = opfmethod
  UNION ALL SELECT tableoid, oid, 0, NULL, 'CONVERSION ' || full_name(connamespace, conname) FROM pg_conversion
  UNION ALL SELECT tableoid, oid, 0, NULL, 'STATISTICS ' || full_name(stxnamespace, stxname) FROM pg_statistic_ext
  UNION ALL SELECT tableoid, oid, 0, NULL, format('ACCESS METHOD %I', amname) FROM pg_am
  UNION ALL SELECT tableoid, oid, 0, NULL, format('LANGUAGE %I', lanname) FROM pg_language
  UNION ALL SELECT tableoid, oid, 0, NULL, format('DATABASE %I', datname) FROM pg_database
  UNION ALL SELECT tableoid, oid, 0, NULL, format('TABLESPACE %I', spcname) FROM pg_tablespace
  UNION ALL SELECT tableoid, oid, 0, NULL, format('EXTENSION %I', extname) FROM pg_extension
  UNION ALL SELECT tableoid, oid, 0, NULL, format('PUBLICATION %I', pubname) FROM pg_publication
  UNION ALL SELECT tableoid, oid, 0, NULL, format('EVENT TRIGGER %I', evtname) FROM pg_event_trigger
  UNION ALL SELECT tableoid, oid, 0, NULL, format('FOREIGN DATA WRAPPER %I', fdwname) FROM pg_foreign_data_wrapper
  UNION ALL SELECT tableoid, oid, 0, NULL, format('SERVER %I', srvname) FROM pg_foreign_server
  UNION ALL SELECT 'pg_largeobject'::regclass, oid, 0, NULL, 'LARGE OBJECT ' || oid FROM pg_largeobject_metadata;

CREATE FUNCTION lost_by_alias() RETURNS TABLE (catalog regclass, problem text) LANGUAGE plpgsql AS $$
DECLARE entry record; name text; parsed oid;
BEGIN
  FOR entry IN SELECT * FROM sought WHERE alias IS NOT NULL LOOP
    catalog = entry.catalog;
    BEGIN
      EXECUTE format('SELECT $1::%s::text, $1::%1$s::text::%1$s::oid', entry.alias) INTO name, parsed USING entry.id;
      CONTINUE WHEN parsed = entry.id AND name <> entry.id::text;
      problem = format('%s is printed as %s, which is %s', entry.id, name, parsed);
    EXCEPTION WHEN OTHERS THEN problem = concat(entry.subject, ': ', SQLERRM);
    END;
    RETURN NEXT;
  END LOOP;
END $$;

CREATE FUNCTION lost_by_comment() RETURNS TABLE (catalog regclass, problem text) LANGUAGE plpgsql AS $$
DECLARE entry record;
BEGIN
  FOR entry IN SELECT * FROM sought WHERE subject IS NOT NULL LOOP
    BEGIN
      EXECUTE format('COMMENT ON %s IS %1$L', entry.subject);
    EXCEPTION WHEN OTHERS THEN RETURN QUERY SELECT entry.catalog::regclass, concat(entry.subject, ': ', SQLERRM);
    END;
  END LOOP;
END $$;

CREATE VIEW lost_comments AS SELECT catalog::regclass, subject AS problem FROM sought
  JOIN pg_class c ON c.oid = catalog
  LEFT JOIN (TABLE pg_description UNION ALL SELECT objoid, classoid, 0, description FROM pg_shdescription) d
    ON objoid = id AND classoid = catalog AND objsubid = subid
  WHERE subject IS NOT NULL AND (description IS DISTINCT FROM subject OR subject IS DISTINCT FROM CASE
    WHEN subid <> 0 THEN col_description(id, subid)
    WHEN relname IN ('pg_authid', 'pg_database', 'pg_tablespace') THEN shobj_description(id, relname)
    ELSE obj_description(id, relname) END);

-- An object of every kind, outside the search path.
CREATE SCHEMA "Own";
SET search_path = "Own";
CREATE TYPE mood AS ENUM ('ok');
CREATE TYPE pair AS (a int);
CREATE TYPE moods AS RANGE (subtype = mood);
CREATE TYPE shell;
CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
CREATE COLLATION plain FROM "C";
CREATE TABLE parent (id serial PRIMARY KEY CHECK (id > 0)) PARTITION BY LIST (id);
CREATE TABLE part PARTITION OF parent DEFAULT;
CREATE TABLE child (id int REFERENCES parent UNIQUE DEFERRABLE, note text COLLATE "de-x-icu")
  WITH (toast.autovacuum_enabled = false);
CREATE TEMP TABLE scratch (a int);
CREATE VIEW shown AS TABLE child;
CREATE MATERIALIZED VIEW kept AS TABLE child;
CREATE RULE ignored AS ON DELETE TO shown DO INSTEAD NOTHING;
CREATE POLICY open ON child USING (true);
CREATE STATISTICS both_columns ON id, note FROM child;
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER copied AFTER INSERT ON parent FOR EACH ROW EXECUTE FUNCTION fire();
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON child FOR EACH ROW EXECUTE FUNCTION fire();
CREATE FUNCTION on_drop() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER dropped ON sql_drop EXECUTE FUNCTION on_drop();
CREATE FUNCTION same(mood, mood) RETURNS bool RETURN true;
CREATE PROCEDURE run(a int, OUT b int) LANGUAGE sql AS 'SELECT 1';
CREATE AGGREGATE total (int) (sfunc = int4pl, stype = int);
CREATE OPERATOR === (leftarg = mood, rightarg = mood, function = same);
CREATE OPERATOR CLASS mood_ops FOR TYPE mood USING hash AS OPERATOR 1 ===;
CREATE CAST (mood AS int) WITH INOUT;
CREATE CONVERSION latin FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
CREATE TEXT SEARCH CONFIGURATION words (copy = simple);
CREATE TEXT SEARCH DICTIONARY words (template = simple);
CREATE PUBLICATION feed;
CREATE FOREIGN DATA WRAPPER wrapper;
CREATE SERVER remote FOREIGN DATA WRAPPER wrapper;
CREATE FOREIGN TABLE far (a int) SERVER remote;
SELECT lo_create(1259);
RESET search_path;
