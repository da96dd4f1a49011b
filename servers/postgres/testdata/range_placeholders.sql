-- Routines that take any range.
create type floatrange as range (subtype = float8);
create function width(r anyrange) returns anyelement language sql as 'select upper(r) - lower(r)';
create function wrap(r anyrange) returns anymultirange language sql as 'select multirange(r)';
create function hull(m anymultirange) returns anyrange language plpgsql as 'begin return range_merge(m); end';
create function ends(r anyrange) returns anyarray language sql as 'select array[lower(r), upper(r)]';
create function holds(r anyrange, v anyelement) returns bool language sql as 'select r @> v';
create function near(r anycompatiblerange, v anycompatible) returns anycompatible language sql as 'select least(v, upper(r))';
create function widen(r anycompatiblerange) returns anycompatiblemultirange language sql as 'select multirange(r)';
select width(int4range(1, 5)), width(numrange(1.5, 2)), width(floatrange(1, 2.5)), wrap(floatrange(1, 2)), ends(daterange('2020-01-01', '2020-02-01'));
select hull('{[1,2),[5,7)}'::int8multirange), holds(int4range(1, 5), 3), holds(int4range(1, 5), '7'), near(numrange(1, 2.5), 7), widen(int4range(1, 2));
select pg_typeof(wrap(int8range(1, 2))), pg_typeof(near(numrange(1, 2), 1));
select width(1);
select width(int4multirange());
select holds(int4range(1, 5), 1.5);
select near(int4range(1, 5), 1.5);
create function bad(v anyelement) returns anyrange language sql as 'select null';
select pg_get_functiondef('hull'::regproc);
