-- The extensions fuzzystrmatch, isn and tablefunc.
\set VERBOSITY terse
create extension fuzzystrmatch; create extension isn; create extension tablefunc;
select w, soundex(w), difference(w, 'Thomson'), metaphone(w, 10), dmetaphone(w), dmetaphone_alt(w)
from unnest(string_to_array(',1,Thompson,Schmidt,Wojciechowski,San Jose,gnocchi,laugh,Xavier,cabrillo,Zhao,dumb,Caesar', ',')) w;
select levenshtein('GUMBO', 'GAMBOL'), levenshtein('née', 'nee'), levenshtein('GUMBO', 'GAMBOL', 2, 1, 1), levenshtein('ab', '', 2, 3, 1);
select levenshtein_less_equal('extensive', 'exhaustive', 2), levenshtein_less_equal('extensive', 'exhaustive', 4);
select levenshtein(repeat('a', 256), 'a');
select metaphone('a', 0);
select '978-0-393-04002-9'::isbn, '039304002x'::isbn13, '1436-4522'::issn, '1436-4522'::issn13, 'M-345-24680-5'::ismn13, '9790345246805'::ismn;
select '220356483481'::upc, '400638133393?'::ean13, '3-16-148410-0!'::isbn, is_valid('3-16-148410-0!'::isbn), make_valid('3-16-148410-0!'::isbn);
select '9780393040028'::isbn;
select '9771436452008'::isbn;
select '9771436452008'::ean13::isbn;
select 'abc'::issn;
create table books (id isbn13 primary key);
insert into books values ('0393040020'::text::ean13);
insert into books values ('039304002X'), ('2-205-00876-5');
select id, id::isbn, id::ean13, id = '039304002X'::isbn from books order by id;
create table sales (shop text, month int, total numeric);
insert into sales values ('a', 1, 10), ('a', 2, 20), ('a', 3, 30), ('b', 2, 5), (null, 1, 1);
select * from crosstab('select * from sales order by 1, 2') as (shop text, first numeric, second numeric);
select * from crosstab('select * from sales order by 1, 2', 'values (1), (2), (4)') as (shop text, jan int, feb int, apr int);
select * from crosstab('select * from sales', 'values (1)') as (shop text, jan int, feb int);
select * from crosstab2('select shop, month, total::text from sales order by 1, 2');
create table tree (id int, parent int, place int);
insert into tree values (1, null, 0), (2, 1, 2), (3, 1, 1), (4, 2, 0), (5, 4, 0);
select * from connectby('tree', 'id', 'parent', '1', 2) as (id int, parent int, level int);
select * from connectby('tree', 'id', 'parent', 'place', '1', 0, '/') as (id int, parent int, level int, branch text, n int);
update tree set parent = 5 where id = 1;
select * from connectby('tree', 'id', 'parent', '1', 0, '~') as (id int, parent int, level int, branch text);
select count(*), round(avg(n)) from normal_rand(1000, 50, 1) n;
drop extension tablefunc;
