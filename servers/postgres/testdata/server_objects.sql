-- Wrappers, servers, operator classes, and the privileges of what is built in.
\set VERBOSITY terse
create foreign data wrapper nowhere options (a 'b');
create server remote type 'x' foreign data wrapper nowhere options (host 'h');
create server if not exists remote foreign data wrapper nowhere;
create foreign table far (id int) server remote options (name 'n');
select * from far;
select srvname, srvtype, srvoptions, fdwname, fdwoptions, ftoptions
from pg_foreign_table join pg_foreign_server s on s.oid = ftserver join pg_foreign_data_wrapper w on w.oid = srvfdw;
select foreign_table_name, foreign_server_name from information_schema.foreign_tables;
drop foreign data wrapper nowhere;
create domain word as text;
create function word_order(word, word) returns int language sql immutable as 'select 0';
create operator class word_ops default for type word using btree as operator 1 < (text, text), function 1 word_order(word, word);
select opcname, opcdefault, opcintype::regtype, opfname, pg_opclass_is_visible(c.oid)
from pg_opclass c join pg_opfamily f on f.oid = opcfamily where opcname = 'word_ops';
drop function word_order;
drop operator family word_ops using btree cascade;
\set QUIET
set client_min_messages = warning;
create or replace procedural language plpgsql;
reset client_min_messages;
\unset QUIET
begin;
create role server_objects_user;
grant usage on schema information_schema to server_objects_user;
revoke all on function pg_sleep(float8) from public;
revoke select on pg_catalog.pg_views from public;
revoke usage on language plpgsql from public;
grant usage on foreign server remote to server_objects_user;
set role server_objects_user;
select has_language_privilege('plpgsql', 'usage'), has_language_privilege('sql', 'usage'), has_server_privilege('remote', 'usage'),
  has_foreign_data_wrapper_privilege('nowhere', 'usage'), has_tablespace_privilege('pg_default', 'create'),
  has_function_privilege('pg_sleep(float8)', 'execute'), has_function_privilege('lower(text)', 'execute');
savepoint s;
select pg_sleep(0);
rollback to s;
table pg_views;
rollback;
create function word_json(word) returns json language sql as 'select to_json($1)';
create cast (word as json) with function word_json(word) as implicit;
create function total(a int, variadic rest int[] default '{10, 20}') returns int language sql as 'select a + sum(r) from unnest(rest) r';
select total(1), total(1, 2, 3), total(1, variadic '{5}');
create table places (g geometry(Point, 4326));
create table stand_in (n int);
create rule "_RETURN" as on select to stand_in do instead select 42 n;
table stand_in;
create or replace view stand_in as select * from stand_in;
select pg_get_viewdef('stand_in');
