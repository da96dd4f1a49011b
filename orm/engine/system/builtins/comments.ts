// The comments on the languages, and on the parser and the templates of text search, which psql
// lists.
import { SEARCH_TEMPLATES } from "../../catalog/text_search.ts";
import { DEFAULT_PARSER } from "../../text_search/token_types.ts";

const PG_LANGUAGE = 2612, PG_TS_PARSER = 3601, PG_TS_TEMPLATE = 3764;
const INTERNAL = 12, C = 13, SQL = 14;

/** Rows of `pg_description`. */
export const FIXED_COMMENTS: { classoid: number; objoid: number; description: string }[] = ([
  [PG_LANGUAGE, INTERNAL, "the server's own functions"],
  [PG_LANGUAGE, C, "the functions of extensions"],
  [PG_LANGUAGE, SQL, "functions that are written in SQL"],
  [PG_TS_PARSER, DEFAULT_PARSER, "splits text into words, numbers, addresses and tags"],
  [PG_TS_TEMPLATE, SEARCH_TEMPLATES.simple, "drops stop words, and folds the case of the others"],
  [PG_TS_TEMPLATE, SEARCH_TEMPLATES.snowball, "reduces words to their stems"],
] as const).map(([classoid, objoid, description]) => ({ classoid, objoid, description }));
