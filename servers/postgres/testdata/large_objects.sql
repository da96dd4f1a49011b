select lo_from_bytea(900001, 'hello'), lo_create(900002);
select lo_put(900001, 40000, repeat('ab', 10000)::bytea);
select md5(lo_get(900001)), lo_get(900001, 39998, 4), lo_get(900001, 70000, 1), lo_get(900002);
begin;
select lo_open(900001, 393216);
select loread(0, 2), lowrite(0, 'L'), lo_tell(0), lo_lseek64(0, -1, 2);
select lo_truncate(0, 32768), lo_lseek(0, 0, 2), lo_truncate64(0, 4), lo_truncate(0, 6);
select lo_get(900001), lo_close(0);
select loread(0, 1);
rollback;
select length(lo_get(900001));
select lowrite(lo_open(900001, 262144), 'x');
select lo_unlink(900001);
select lo_get(900001);
select oid from pg_largeobject_metadata;
begin;
create role large_owner;
create role large_reader;
alter large object 900002 owner to large_owner;
set role large_owner;
grant select on large object 900002 to large_reader;
comment on large object 900002 is 'empty';
set role large_reader;
select lo_get(900002), obj_description(900002, 'pg_largeobject');
\set ON_ERROR_ROLLBACK on
select lo_put(900002, 0, 'x');
select lo_unlink(900002);
alter large object 900002 owner to large_reader;
reset role;
alter large object 900001 owner to large_owner;
drop role large_owner;
\dl+
reassign owned by large_owner to large_reader;
\dl+
drop owned by large_reader;
\dl+
rollback;
