-- unaccent, and text search configurations and dictionaries of one's own.
create extension unaccent;
select unaccent('Hôtel Straße Æon Łódź Ёлка ½ “x” ﬁn 日本'), unaccent('unaccent', 'Crème brûlée'), unaccent(E'e\u0301');
select ts_lexize('unaccent', 'Hôtel'), ts_lexize('unaccent', 'hotel'), ts_lexize('english_stem', 'Stars'), ts_lexize('english_stem', 'the');
create text search configuration plain (copy = english);
alter text search configuration plain alter mapping for hword, hword_part, word with unaccent, english_stem;
select to_tsvector('plain', 'The Cafés of crème-brûlée façades'), to_tsquery('plain', 'Cafés & the'), websearch_to_tsquery('plain', '"naïve façade"');
select ts_headline('plain', 'A small Café in town', plainto_tsquery('plain', 'cafe'));
set default_text_search_config = 'public.plain';
select get_current_ts_config(), to_tsvector('Résumés');
reset default_text_search_config;
create text search configuration few (parser = default);
select to_tsvector('few', 'nothing is mapped');
alter text search configuration few add mapping for email, uint, float, hword_asciipart, url_path, tag, file, version with simple;
select to_tsvector('few', 'Mail A@b.com 12 -3 1.5 1e3 1.2.3 well-known a.org/x <b> /usr/bin');
alter text search configuration few drop mapping for uint, tag;
alter text search configuration few drop mapping for uint;
alter text search configuration few drop mapping if exists for uint;
alter text search configuration few add mapping for nothing with simple;
alter text search configuration few add mapping for word with nothing;
create text search dictionary stems (template = snowball, language = english);
create text search dictionary stops (template = pg_catalog.simple, stopwords = english, accept = false);
alter text search configuration few add mapping for asciiword with stops, simple;
alter text search configuration few alter mapping for asciiword replace simple with stems;
select to_tsvector('few', 'The running dogs');
select maptokentype, mapseqno, mapdict::regdictionary from pg_ts_config_map where mapcfg = 'few'::regconfig order by 1, 2;
select dictname, dictinitoption from pg_ts_dict where dictnamespace = 2200 order by 1;
select * from ts_token_type('default');
create table notes (body text, words tsvector generated always as (to_tsvector('plain', body)) stored);
create index on notes using gin (to_tsvector('plain', body));
alter text search configuration plain rename to folded;
comment on text search configuration folded is 'without accents';
insert into notes values ('Éclairs') returning words;
\d notes
\dF folded
\dF+ few
drop text search dictionary stems;
drop text search dictionary unaccent;
drop table notes;
drop extension unaccent;
create schema extra;
alter extension unaccent set schema extra;
select 'extra.unaccent'::regdictionary, extra.unaccent('é'), to_tsvector('folded', 'Éclairs');
drop extension unaccent cascade;
select to_tsvector('folded'::text::regconfig, 'x');
drop text search configuration if exists folded, few;
