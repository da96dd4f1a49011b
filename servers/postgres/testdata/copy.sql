create table t (n int, a text, b text);
copy t from stdin (format csv, header match, force_null (a), force_not_null (b)) where n <> 2;
n,a,b
1,"",
2,x,y
3,,""
\.
copy t from stdin (header match);
n	b	a
\.
copy t to stdout (format csv, header, force_quote *, null 'NULL');
copy t to stdout csv force quote n, a;
copy t (a) to stdout (format csv, force_quote (n));
copy t to stdout (force_quote (n));
copy t to stdout (format csv, force_null (n));
