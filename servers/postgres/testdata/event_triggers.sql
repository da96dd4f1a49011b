create function report() returns event_trigger language plpgsql as $$
declare r record;
begin
  raise notice '% %', tg_event, tg_tag;
  if tg_event = 'ddl_command_end' then
    for r in select * from pg_event_trigger_ddl_commands() loop
      raise notice '  % | % | % | % | %', r.classid::regclass, r.command_tag, r.object_type, r.schema_name, r.object_identity;
    end loop;
  elsif tg_event = 'sql_drop' then
    for r in select * from pg_event_trigger_dropped_objects() where schema_name is distinct from 'pg_toast' and object_type <> 'rule' order by object_identity, object_type loop
      raise notice '  % | % | % | % | % | % | %', r.original, r.normal, r.object_type, r.schema_name, r.object_name, r.object_identity, r.address_names;
    end loop;
  elsif tg_event = 'table_rewrite' then
    raise notice '  % %', pg_event_trigger_table_rewrite_oid()::regclass, pg_event_trigger_table_rewrite_reason();
  end if;
end $$;
create event trigger a on ddl_command_start when tag in ('create schema', 'DROP VIEW') execute function report();
create event trigger b on ddl_command_end execute procedure report();
create event trigger c on sql_drop execute function report();
create event trigger d on table_rewrite execute function report();
comment on event trigger a is 'First';
\dy+
create schema app;
create table app.t (id serial primary key, name varchar(10), n int);
create table if not exists app.t ();
create table app.u (t int references app.t);
create index on app.t (n);
create view app.v as select id from app.t;
create table app.copy as select 1 n;
create type app.mood as enum ('low');
alter type app.mood add value 'high';
create function app.f(a int, b text, c app.mood) returns int language sql as 'select 1';
create or replace function app.f(a int, b text, c app.mood) returns int language sql as 'select 2';
create policy mine on app.t using (true);
alter table app.t rename column n to m;
alter table app.t alter name type varchar(20), add plain int default 1;
alter table app.t alter m type bigint;
alter table app.t add luck float8 default random();
comment on column app.t.id is 'Key';
grant select on app.t to public;
truncate app.copy;
alter table app.t drop column plain;
drop function app.f;
drop view app.v;
drop table if exists nothing;
drop table app.copy;
alter event trigger b disable;
drop type app.mood;
create function guard() returns event_trigger language plpgsql as $$ begin raise exception 'no %', tg_tag; end $$;
create event trigger guard on ddl_command_end execute function guard();
create table refused ();
select to_regclass('refused');
set session_replication_role = replica;
create table allowed ();
alter event trigger guard enable replica;
drop table allowed;
reset session_replication_role;
alter event trigger guard rename to sentry;
drop function guard();
drop event trigger sentry, a;
drop event trigger if exists a;
drop event trigger a;
select report();
select * from pg_event_trigger_dropped_objects();
create event trigger e on nothing execute function report();
create event trigger e on sql_drop when tag in ('eat') execute function report();
create event trigger e on ddl_command_end when tag in ('create role') execute function report();
create event trigger c on sql_drop execute function report();
