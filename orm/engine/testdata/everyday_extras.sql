-- Options and functions that migrations and maintenance scripts use now and then.
\set VERBOSITY terse
create extension pg_trgm;
create table t (name text, words tsvector);
create index fuzzy on t using gist (name gist_trgm_ops (siglen = 32));
create unique index on t (name text_pattern_ops);
select pg_get_indexdef('fuzzy'::regclass);
insert into t values ('a', 'x:1A,2 y'), ('b', 'x:3'), ('a', null) on conflict (name text_pattern_ops) do nothing;
select * from ts_stat('select words from t') order by 1;
select * from ts_stat('select words from t', 'a');
select * from ts_stat('select name from t');
reindex (concurrently) index fuzzy;
create type floatrange as range (subtype = float8, subtype_diff = float8mi);
select rngsubdiff from pg_range where rngtypid = 'floatrange'::regtype;
select inet '10.0.0.255/8' + 1, 1 + inet '::1', inet '10.0.1.0' - 1, inet '10.0.1.0' - inet '10.0.0.0', ~inet '10.0.0.1/24';
select inet '10.1.2.3' & inet '255.255.0.0', inet '10.1.2.3/8' | inet '0.0.0.255/16', inet_merge('10.0.1.5/24', '10.0.2.5'), inet_same_family('::1', '1.1.1.1');
select inet '255.255.255.255' + 1;
select inet '::1' & inet '1.1.1.1';
create view v as select name, 1 one from t;
select pg_column_is_updatable('v', 1::int2, false), pg_column_is_updatable('v', 2::int2, false), pg_relation_filenode('v'), textin(regtypeout('int'));
alter extension pg_trgm add view v;
alter extension pg_trgm add view v;
drop view v;
alter extension pg_trgm drop view v;
drop view v;
select pg_extension_config_dump('t', '');
