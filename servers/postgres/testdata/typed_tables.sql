create type person as (id int, name varchar(20), note text);
create table people of person (id with options primary key, name not null default 'x', check (id > 0));
create table plain of person;
create table bad of person (age not null);
create table bad of int4;
create table bad of people;
create table bad of nothing;
insert into people (id) values (1) returning *;
\d people
select relname, reloftype::regtype from pg_class where reloftype <> 0 order by 1;
select table_name, is_typed, user_defined_type_name from information_schema.tables
  where table_schema = 'public' order by 1;
alter table people add age int;
alter table people drop note;
alter table people rename note to remark;
alter table people alter note type varchar;
alter table people inherit plain;
alter table people alter note set default 'none';
alter type person add attribute age int;
alter type person add attribute age int cascade, drop attribute note cascade;
alter type person rename attribute age to years cascade;
alter type person alter attribute id type bigint cascade;
\d people
table people;
alter table plain not of;
alter table plain not of;
alter table plain add extra int;
alter table plain of person;
alter table plain drop extra, alter years type text;
alter table plain of person;
alter table plain drop years;
alter table plain of person;
alter table plain add years int;
alter table plain of person;
drop type person;
select user_defined_type_name, user_defined_type_category from information_schema.user_defined_types;
drop type person cascade;
