create procedure divide(a int, out whole int, inout rest int) language plpgsql
  as $$ begin $2 := $1 / $3; $3 := $1 % $3; end $$;
do $$ <<top>> declare q int; r int := 5;
begin
  call divide(17, q, r);
  raise notice '% %', q, r;
  declare q int := 0; begin top.q := 4; call divide(rest => top.q, a => 9, whole => q); raise notice '%', q; end;
  raise notice '%', q;
  call divide(1, q, 2);
end $$;

do $$ declare part int[]; c scroll cursor for select generate_series(1, 9); n int := 2;
begin
  <<outer>> foreach part slice 1 in array array[[1, 2], [3, 4]] loop raise notice '%', part; continue outer; end loop;
  open c;
  move forward n * 2 from c;
  fetch relative -n from c into n;
  fetch forward from c into n;
  raise notice '%', n;
  perform substr('a', 1, -1);
exception when substring_error then raise notice '%', sqlstate;
end $$;

do $$ #variable_conflict use_variable
declare n int := 1; begin raise notice '%', (select n from (values (2)) v (n)); end $$;

do $$ declare c cursor for values (1), (2);
begin for r in c loop commit; raise notice '%', r; end loop; open c; end $$;

set plpgsql.check_asserts = off;
do $$ begin assert false; end $$;

create domain given as int not null;
do $$ declare n given; begin end $$;
create type span as (low int, high int);
create domain rising as span check ((value).low < (value).high);
create function rise(int) returns rising language sql as 'select row(1, $1)';
select rise(2);
select rise(0);
create function nothing() returns setof void language plpgsql as 'begin end';
select count(*) from nothing();
