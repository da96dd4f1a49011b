create function plus(a int, b int default 1) returns int language sql immutable as 'select a + $2';
select plus(1), plus(b => 5, a => 2);
create function fact(n int) returns numeric language plpgsql as $$ begin if n <= 1 then return 1; end if; return n * fact(n - 1); end $$;
select fact(20);
create table t (id int primary key, v text, edits int default 0);
create table log (entry text);
create function touch() returns trigger language plpgsql as $$ begin new.edits := old.edits + 1; return new; end $$;
create function audit() returns trigger language plpgsql as $$ begin insert into log values (concat_ws(' ', tg_op, tg_argv[0], old, to_jsonb(new))); return null; end $$;
create trigger touch before update on t for each row when (old.* is distinct from new.*) execute function touch();
create trigger audit after insert or update or delete on t for each row execute function audit('x');
insert into t values (1, 'a'), (2, 'b');
update t set v = 'b' returning *;
delete from t where id = 2;
table log;
create function pairs(top int) returns table (k int, word text) language plpgsql as $$
declare r record;
begin
  for i in reverse top..1 by 2 loop continue when i = 3; k := i; return next; end loop;
  for r in select * from t loop k := r.id; word := r.v; return next; end loop;
  return query execute 'select $1, ''z''::text' using top;
end $$;
select * from pairs(5);
do $$
declare n int; one t%rowtype; w t.v%type;
begin
  begin
    insert into t values (5), (1);
  exception when unique_violation then raise notice 'caught % %', sqlstate, sqlerrm;
  end;
  select * into one from t where id = 5;
  raise notice '% %', found, one.id;
  update t set v = 'c' returning v into w;
  get diagnostics n = row_count;
  case n when 1, 2 then raise notice '%', w; else null; end case;
  foreach n in array array[1, 2] loop execute format('create table t%s ()', n); end loop;
end $$;
table t2;
do $$ begin raise exception 'no %', 1 using errcode = 'check_violation', hint = 'h'; end $$;
create procedure bump(inout n int) language plpgsql as $$ begin n := n + 1; end $$;
call bump(1);
drop function touch;
\sf plus
\df
