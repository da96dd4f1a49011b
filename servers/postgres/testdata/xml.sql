-- The XML functions.
\set VERBOSITY sqlstate
create table t (id int, "a b" text, xmlish bool, doc xml);
insert into t values (1, 'x<y', true, '<r><i n="1">one</i><i n="2" m="&amp;">t<b>w</b>o</i><!--c--><?p q?><i n="3"/></r>'), (2, null, false, null);
select xmlelement(name a), xmlelement(name "a b", xmlattributes(id, "a b", xmlish, 'é"' as e), 'c&', id, xmlelement(name b, null), xmlcomment('k')) from t;
select xmlelement(name v, date '2020-01-02', ' ', timestamp '2020-01-02 03:04:05.6', ' ', timestamptz '2020-01-02 03:04+02', array[1, null, 2], '\x6869'::bytea, 1.50);
select xmlforest(id, "a b", xmlish as c), xmlforest(null as a) is null, xmlconcat('<a/>', null, 'b') from t;
select xmlagg(xmlelement(name i, id) order by id desc), xmlconcat('<?xml version="1.1"?><a/>', '<?xml version="1.1" standalone="no"?><b/>') from t;
select xmlpi(name php), xmlpi(name php, ' echo'), xmlpi(name php, null), xmlroot('<a/>', version '1.0', standalone yes), xmlroot('<a/>', version no value);
select xmlparse(document '<a/>'), xmlparse(content 'a<b/>'), xmlserialize(content 'a<b/>' as text), xmlserialize(document '<a/>' as varchar(9));
select xml '<a/>' is document, xml 'a' is not document, xml_is_well_formed('a<b/>'), xml_is_well_formed_document('<a/><b/>'), xml_is_well_formed_content('<a>');
select xmlparse(document 'a');
select xmlserialize(document 'a' as text);
select xmlcomment('a--b');
select xmlpi(name xml);
select xmlpi(name a, '?>');
select xmlforest(1);
select xmlelement(name a, xmlattributes(1 as b, 2 as b));
select path, xpath(path, doc), xpath_exists(path, doc) from t, unnest(array[
  '/r/i', '//text()', '//@n', '//@m', 'r/i[2]', '//i[last()]/@n', '//i[@n > 1 and b]', '//i[. = "one"]/following-sibling::*[1]/@n', '//b/ancestor::*[1]/@n',
  '//b/..//text()[2]', '(//i)[position() < 3]/@n | //b', '//comment()', '//processing-instruction("p")', '//b/preceding::text()', '//b/following::node()', '//nothing',
  'count(//i) * 2 div 4', 'sum(//@n) mod 4 - -1', 'string(//i[2])', 'concat(name(/*), "<", 1 div 4)', 'substring("12345", 1.5, 2.6)', 'translate("abc", "ab", "X")',
  'normalize-space(" a  b ")', 'not(//i[@n = 4])', '//@n != 1', 'number("x")', 'round(2.5) + floor(1.2) + ceiling(1.2)', 'substring-after("a=b", "=")',
  'substring-before("a=b", "x")', '//i[starts-with(., "t")][contains(., "w")]/@n', '//*[string-length() = 1]', '/']) path where id = 1;
select xpath('//p:b', '<a xmlns="urn:u" xmlns:q="urn:v"><b q:c="1"><![CDATA[<]]></b></a>', array[array['p', 'urn:u']]), xpath('//b', '<a xmlns="urn:u"><b/></a>');
select xmlexists('//i[@n = 2]' passing by ref doc) from t;
select xpath('//[', '<a/>');
select xpath('', '<a/>');
select xpath('/a', 'a');
select xpath('/a', '<a/>', array['a']);
select x.* from t, xmltable('//i' passing doc columns o for ordinality, n int path '@n' not null, m text path '@m' default 'none', b varchar(3), whole xml path '.', has int path 'boolean(b)') x;
select * from xmltable(xmlnamespaces('urn:u' as p), '/p:a/p:b' passing '<a xmlns="urn:u"><b>1.55</b></a>' columns v numeric(3, 1) path '.') x(w);
select * from xmltable('/a' passing '<a><b/><b/></a>' columns b text);
select * from xmltable('/a' passing '<a/>' columns b text not null);
create view v as select xmlelement(name "a b", xmlattributes(id), 'c'::text) a, xmlforest(id as k) b, xmlconcat(doc, doc) c, xmlpi(name p, "a b") d, xmlparse(content "a b") e,
  xmlserialize(content doc as text) f, doc is document g, xmlroot(doc, version no value, standalone yes) h, xmlexists('/r' passing doc) i from t;
select pg_get_viewdef('v');
create view w as select x.* from t, xmltable('//i' passing doc columns o for ordinality, n int path '@n' not null, b text default 'none') x;
do $$ begin execute 'create view reloaded as ' || pg_get_viewdef('w'); end $$;
table reloaded;
