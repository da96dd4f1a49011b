-- Stored definitions with the features of PostgreSQL 16 to 18.
create table items (
  id uuid primary key default uuidv7(),
  price int constraint priced not null check (price < 1_000) not enforced,
  doubled int generated always as (price * 0x2),
  document text check (document is json object),
  shelf_life interval default 'infinity',
  note text collate pg_c_utf8
);
create index items_name on items (json_value(document::jsonb, '$.name'));
insert into items (price, document) values (2000, '{"name": "tea", "sizes": ["1", "2"]}');
alter table items add constraint noted not null note not valid;
comment on constraint priced on items is 'Nothing is free';
create table bookings (room int4range, during daterange, primary key (room, during without overlaps));
create table orders (item uuid references items not enforced, amount int not null no inherit);
create table old_orders (closed date not null) inherits (orders);
create table events (id int generated always as identity, kind int not null) partition by list (kind);
create table events_1 partition of events for values in (1);
insert into events_1 (kind) values (1);
create view sizes as
  select name, size from items, json_table(document, '$' columns (name text, nested '$.sizes[*]' columns (size int path '$.integer()' default 0 on error)));
create view summary as
  select any_value(price), json_objectagg(price: doubled returning jsonb) as prices, json_arrayagg(price order by price) as list from (select price, doubled from items);
create view swapped as select price as doubled, doubled as price from items order by items.price;
create function restock(amount int) returns table (action text, before int, after int) language sql begin atomic
  merge into items using (select amount as price) s on items.price = s.price
  when matched then update set price = s.price + 1
  when not matched by source and items.price < 0 then delete
  when not matched then insert (price, note) values (s.price, 'new')
  returning with (old as o) merge_action(), o.price, new.price;
end;
grant maintain, select on items to public;
