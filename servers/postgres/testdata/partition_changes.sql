create type region as enum ('north', 'south', 'west');
create table shops (id int, region region, primary key (id, region)) partition by list (region);
create table shops_north partition of shops for values in ('north');
create table shops_other partition of shops for values in ('south', 'west');
create table staff (shop int, region region, foreign key (shop, region) references shops on update cascade on delete cascade);
create function summary() returns trigger language plpgsql as $$
begin
  if tg_op <> 'INSERT' then raise notice '% old %', tg_op, (select array_agg(before order by id) from before); end if;
  if tg_op <> 'DELETE' then raise notice '% new %', tg_op, (select array_agg(after order by id) from after); end if;
  return null;
end $$;
create trigger inserted after insert on shops referencing new table as after execute function summary();
create trigger updated after update on shops referencing old table as before new table as after execute function summary();
create trigger deleted after delete on shops referencing old table as before execute function summary();
insert into shops values (1, 'north'), (2, 'north'), (3, 'south');
insert into staff values (1, 'north'), (3, 'south');
update shops set region = 'west';
select * from staff order by 1;
alter type region rename value 'west' to 'east';
select tableoid::regclass, * from shops order by id;
select pg_get_expr(relpartbound, oid) from pg_class where relname = 'shops_other';
update shops set region = 'north' where id = 1;
delete from shops where id > 1;
select * from staff;
begin;
alter table shops detach partition shops_other concurrently;
rollback;
alter table shops detach partition shops_other finalize;
alter table shops detach partition shops_other concurrently;
select conname, pg_get_constraintdef(oid) from pg_constraint where conrelid = 'shops_other'::regclass and contype = 'c';
create table log (at date) partition by range (at);
create table log_1 partition of log for values from ('2024-01-01') to ('2025-01-01');
create table log_rest partition of log default;
alter table log detach partition log_1 concurrently;
drop table log_rest;
alter table log detach partition log_1 concurrently;
\d log_1
