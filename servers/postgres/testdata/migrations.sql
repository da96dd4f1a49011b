-- A serial column goes with its sequence, its default and its key.
create table likes (id serial primary key, who int, what int);
alter table likes drop id, add primary key (who, what);
\d likes
select to_regclass('likes_id_seq');

-- Every USING sees the row as it was before the statement.
create table pair (a int, b int, c int);
insert into pair values (1, 2, 3), (4, 5, 6);
alter table pair alter a type text using b || '/' || c, alter b type int8 using a * 10, drop c;
table pair;

-- A function that is one immutable expression need not be marked as such.
create function slug(text) returns text language sql as 'select lower($1)';
create function stamped(text) returns text language sql as 'select $1 || now()';
create unique index on pair (slug(a));
create index on pair (stamped(a));
insert into pair values ('X'), ('x');

-- Filling a new column leaves no check of an unchanged key pending, but a new row does.
create table node (id int primary key, up int references node initially deferred);
insert into node values (1, null), (2, 1);
begin;
alter table node add depth int;
update node set depth = id;
create index on node (depth);
insert into node values (3, 9);
update node set depth = 0;
commit;

-- A child keeps a check after ONLY, and one that it has itself.
create table top (n int constraint positive check (n > 0), m int constraint small check (m < 9));
create table east () inherits (top);
create table west (n int constraint positive check (n > 0), m int constraint small check (m < 9));
alter table west inherit top;
alter table only top drop constraint positive;
alter table top drop constraint small;
insert into east values (0, 0);
insert into east values (1, 9);
insert into west values (1, 9);

-- A change reaches a table with two parents once.
alter table west drop constraint positive;
create table bottom (o int) inherits (east, west);
insert into bottom values (2, 3, 4);
alter table top alter n type int8 using n * 2;
alter table top rename n to k;
select *, bottom::top from bottom;

-- The catalogs follow definitions, also back.
select count(*) from pg_attribute where attrelid = 'pair'::regclass and attname = 'z';
begin;
alter table pair add z int;
select count(*) from pg_attribute where attrelid = 'pair'::regclass and attname = 'z';
rollback;
select count(*) from pg_attribute where attrelid = 'pair'::regclass and attname = 'z';
select relname from pg_class where oid = 'pair'::regclass;
insert into pair values ('y');
analyze pair;
select reltuples from pg_class where oid = 'pair'::regclass;

-- What ORMs ask when they compare a schema with their models.
do $$ begin execute format('comment on column %I.public.pair.a is ''first''', current_database()); end $$;
select description from pg_statio_all_tables join pg_description on objoid = relid where relname = 'pair';
select from elsewhere.public.pair;
create view plain as table pair;
create view counted as select count(*) from pair;
create rule keep as on delete to counted do instead nothing;
select pg_relation_is_updatable(r, true) from unnest('{pair,plain,counted,node_pkey}'::regclass[]) r;
create index falling on pair (a desc, b nulls first);
select p, array(select pg_index_column_has_property('falling', n, p) from generate_series(1, 3) n)
  from unnest('{asc,desc,nulls_first,nulls_last,other}'::text[]) p;
select relname from pg_class c where relkind in ('r', 'v') and not exists (select from pg_type where oid = reltype and typrelid = c.oid);

-- The parts of one statement need not be written in the order in which they run.
create table parts (id int);
alter table parts add up int references parts (code) check (up < code), add code int unique,
  alter id set not null, alter id drop not null;
\d parts
