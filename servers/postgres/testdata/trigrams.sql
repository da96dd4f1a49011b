create extension pg_trgm;
create table words (w text);
create index on words using gin (w gin_trgm_ops);
insert into words values ('word'), ('Two words'), ('WÖRD-42'), (''), ('?');
select w, similarity(w, 'word'), w <-> 'wörd', w % 'word', show_limit() from words;
set pg_trgm.similarity_threshold = 0.5;
select w from words where w % 'word';
