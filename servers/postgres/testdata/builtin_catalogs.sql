-- Built-in functions, operators, casts and settings in the catalogs.
select proname, prokind, prorettype::regtype, provolatile from pg_proc where oid in ('now'::regproc, 'row_number'::regproc, 'sum(int4)'::regprocedure) order by 1;
select 'sum'::regproc;
select t.typname, p.proname from pg_type t join pg_proc p on p.oid in (t.typinput, t.typsend) where typname in ('int4', '_text', 'uuid') order by 1, 2;
select oid::regoperator, oprkind, oprresult::regtype from pg_operator where oprname = '+' and oprright = 'date'::regtype and oprleft = 'int4'::regtype;
select casttarget::regtype, castcontext, castmethod, castfunc::regprocedure from pg_cast where castsource = 'int4'::regtype and casttarget in ('int8'::regtype, 'int2'::regtype, 'numeric'::regtype) order by 1;
select castmethod from pg_cast where castsource = 'varchar'::regtype and casttarget = 'text'::regtype;
select aggkind, aggnumdirectargs from pg_aggregate where aggfnoid = 'count()'::regprocedure;
\df make_date
\df pg_backend_pid
create schema tools;
create extension citext schema tools;
select extname, extversion, extnamespace::regnamespace, obj_description(oid) is not null from pg_extension order by 1;
select typnamespace::regnamespace from pg_type where typname = 'citext';
select pronamespace::regnamespace from pg_proc where oid = 'tools.strpos(tools.citext, tools.citext)'::regprocedure;
select pg_describe_object(classid, objid, 0) from pg_depend where deptype = 'e' and objid in ('tools.citext'::regtype, 'tools.strpos(tools.citext, tools.citext)'::regprocedure) order by 1;
comment on extension plpgsql is 'PL/pgSQL procedural language';
select catcode, barelabel, count(*) from pg_get_keywords() group by 1, 2 order by 1, 2;
select * from information_schema._pg_expandarray('{a,b}'::text[]);
create domain code as varchar(8);
create table t (a int, b code, c numeric(7, 2), at timestamp, name tools.citext, primary key (c, a));
select attname, information_schema._pg_truetypid(a.*, y.*)::regtype, information_schema._pg_char_max_length(information_schema._pg_truetypid(a, y), information_schema._pg_truetypmod(a, y)), information_schema._pg_numeric_scale(atttypid, atttypmod), information_schema._pg_index_position('t_pkey'::regclass, attnum) from pg_attribute a join pg_type y on y.oid = atttypid where attrelid = 't'::regclass and attnum > 0 order by attnum;
select udt_schema from information_schema.columns where table_name = 't' and column_name = 'name';
comment on table t is 'Mine';
select obj_description('t'::regclass, 'pg_class'), obj_description('t'::regtype, 'pg_type'), obj_description('t'::regclass, 'pg_proc');
select * from pg_timezone_names where name in ('UTC', 'Asia/Kolkata', 'Asia/Tokyo', 'Etc/GMT+5') order by 1;
select * from pg_timezone_abbrevs where abbrev in ('CET', 'CEST', 'PDT', 'PST', 'JST') order by 1;
select numbackends > 0, xact_commit >= 0 from pg_stat_database where datname = current_database();
select backend_start <= xact_start from pg_stat_activity where pid = pg_backend_pid();
select last_vacuum from pg_stat_all_tables where relname = 't';
-- Definitions print as they were written.
create index on t (date(at), greatest(a, 1), nullif(a, 0), int8(a), (a::int8));
create function nothing() returns trigger language plpgsql as 'begin return new; end';
create trigger changed before update on t for each row when (old.* is distinct from new.*) execute function nothing();
set search_path = public, tools;
alter table t add check ((name operator(<>) ''::citext));
reset search_path;
select pg_get_indexdef(indexrelid, n, false) from pg_index, generate_series(1, 5) n where indrelid = 't'::regclass and not indisprimary;
select pg_get_triggerdef(oid) from pg_trigger where tgname = 'changed';
set quote_all_identifiers = on;
select pg_get_constraintdef(oid), quote_ident('a'), format_type(25, null), format_type(23, null), conrelid::regclass from pg_constraint where conname = 't_pkey';
reset quote_all_identifiers;
-- Settings that no result depends on.
set log_statement = 'DDL';
set log_min_duration_statement = 2000;
set gin_pending_list_limit = '8192kB';
set vacuum_cost_delay = 1.5;
set wal_compression = lz4;
set track_io_timing = yes;
set idle_session_timeout = '1h';
select name, setting, current_setting(name), unit, context, vartype, source, min_val, max_val, enumvals, boot_val, reset_val from pg_settings where name in ('log_statement', 'log_min_duration_statement', 'gin_pending_list_limit', 'vacuum_cost_delay', 'wal_compression', 'track_io_timing', 'checkpoint_timeout') order by 1;
set max_connections = 5;
set checkpoint_timeout = '1min';
set block_size = 1;
\set VERBOSITY sqlstate
set log_statement = loud;
set commit_siblings = 5000;
set gin_pending_list_limit = '1s';
\set VERBOSITY default
-- Idioms.
create table twins as select g % 3 n from generate_series(1, 7) g;
delete from twins where ctid not in (select min(ctid) from twins group by n) returning n;
select hashtextextended('lock', 0), hashtextextended('a longer name of a lock', -7);
select pg_column_size(1), pg_column_size(now()), pg_column_size('abc'::text), pg_sleep_for('1 ms'), pg_sleep_until(now());
select pg_snapshot_xmin(s), pg_snapshot_xmax(s), pg_snapshot_xip(s), pg_visible_in_snapshot('12', s), pg_visible_in_snapshot('13', s) from (values ('10:20:12,15'::pg_snapshot)) v (s);
select pg_snapshot_xmin(pg_current_snapshot()) <= pg_current_xact_id();
create table places as select point(1, 2) p;
update places set p[1] = 5 returning p, p[0], p[2];
create function shout(text) returns text language internal immutable strict as 'upper';
select shout('a');
\sf shout
-- A function of an extension does not hide one in another schema.
create extension pgcrypto schema tools;
create function public.digest(text, text) returns bytea language sql immutable as $$ select 'mine'::bytea $$;
create table keys (id uuid default tools.gen_random_uuid(), other uuid default gen_random_uuid(), name text, fixed text collate "C", email tools.citext, exclude using btree (email with operator(tools.=)));
create index on keys (public.digest(name, 'md5'), tools.digest(name, 'md5'));
create index on keys (name collate "C" desc, fixed collate "C", lower(name) collate "POSIX");
\d keys
select digest('a', 'md5'), tools.digest('a', 'md5');
set search_path = tools, public;
select digest('a', 'md5'), public.digest('a', 'md5');
reset search_path;
create table flags (f bool, n numeric) partition by range (f, n);
create table flags_1 partition of flags for values from (false, 1.5) to (true, 2);
select pg_get_expr(relpartbound, oid) from pg_class where relname = 'flags_1';
