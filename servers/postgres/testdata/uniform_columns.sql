-- Columns whose values all look alike, which sequential scans pack.
create domain document as jsonb;
create table t (a jsonb, b jsonb, d document, n numeric);
insert into t values ('19.99', null, '-1.0', 19.99), ('5.25', null, '0.0', 5.25), (null, null, null, null);
select count(*) from t where a = '19.99';
update t set b = a;
create table copied as select b, d, n from t;
table copied;
copy t to stdout;
create table whole (a jsonb, nothing jsonb);
insert into whole values ('7', 'null'), ('0', 'null');
select a, a::int, jsonb_typeof(a), nothing, jsonb_typeof(nothing) from whole;
alter table whole add later jsonb default '1.50';
select later from whole;
