create type address as (street text, city text, country text);
create type contact as (homes address[]);
create table letters (sender address unique, recipient contact);
insert into letters values ('(a,b,c)', row(array['(d,e,f)'::address, null])), (null, null);
alter type address rename attribute country to land;
alter type address drop attribute street, add attribute zip int;
alter type address drop attribute city;
select *, to_json(recipient), (sender).land from letters;
insert into letters values ('(c,)');
-- The elements of an array of a domain get its modifier.
create domain padded as char(3); create domain cents as numeric(8, 2); create type priced as (p cents[]);
select '{a}'::padded[], '{1.004}'::cents[], '({1.005})'::priced;
