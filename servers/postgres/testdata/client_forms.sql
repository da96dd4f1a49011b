-- Encodings, strings with backslashes, cursors and prepared statements as drivers use them.
select e, convert_to(s, e), convert_from(convert_to(s, e), e) from (values
  ('EUC_JP', 'a日本語ｱ'), ('SJIS', 'a日本語'), ('GBK', '中文'), ('BIG5', '中文'), ('EUC_KR', '한글'),
  ('KOI8R', 'да'), ('iso-8859-5', 'да'), ('LATIN5', 'ğ'), ('latin9', '€'), ('WIN1257', 'ė')) v(e, s);
select convert_to('€', 'LATIN2');
select pg_char_to_encoding('sjis'), pg_char_to_encoding('none'), pg_encoding_to_char(16), pg_encoding_to_char(99);
set client_encoding = 'none';
set client_encoding = 'latin9';
select textsend(U&'\20AC');
reset client_encoding;
\set VERBOSITY terse
set standard_conforming_strings = off;
select 'a\\b', 'it\'s', $$\n$$, E'\\', 'plain' /* '\' */;
set escape_string_warning = off;
create table t (s text default 'a\\b\tc');
reset standard_conforming_strings;
insert into t default values returning s;
begin;
declare c binary no scroll cursor for select 'ab'::text, 1633837924;
fetch c;
select name, is_binary, is_scrollable, is_holdable, creation_time >= now() from pg_cursors;
declare d scroll no scroll cursor for select 1;
rollback;
prepare p(int) as select $1;
execute p(1);
select name, from_sql, prepare_time <= now(), generic_plans + custom_plans from pg_prepared_statements;
create type words as range (subtype = text, collation = "C");
select words('B', 'a'), (select rngcollation from pg_range where rngtypid = 'words'::regtype);
create type numbers as range (subtype = int, collation = "C");
\set VERBOSITY default
\set SHOW_CONTEXT always
create function place() returns text language plpgsql as $$
declare s text;
begin
  raise notice 'here';
  get diagnostics s = pg_context;
  return s;
end $$;
do $$ begin
  if true then raise notice '%', place(); end if;
end $$;
create domain positive as int check (value > 0);
prepare typed as select $1::positive;
select parameter_types from pg_prepared_statements where name = 'typed';
create type pair as (a int, b text);
select x in ('(1,a)'::pair, '(2,b)'), pg_typeof(nullif(x, x)) from (select '(1,a)'::pair x) s;
create type mood as enum ('calm', 'glad');
prepare literals as select '2024-01-01 00:00'::timestamptz, 'calm'::mood;
set timezone = 'Asia/Tokyo';
alter type mood rename value 'calm' to 'quiet';
execute literals;
