// The key words of SQL (PostgreSQL 15, appendix C), which drivers and editors ask for.
import type { Library } from "../functions/library.ts";
import { FUNCTION_OR_TYPE_ONLY, RESERVED, words } from "../syntax/parser.ts";
import { KEYWORDS, LATER_KEYWORDS } from "../syntax/quote.ts";
import { SqlRow } from "../types/mod.ts";

const UNRESERVED = `
  abort absolute access action add admin after aggregate also alter always asensitive assertion
  assignment at atomic attach attribute backward before begin breadth by cache call called cascade
  cascaded catalog chain characteristics checkpoint class close cluster columns comment comments
  commit committed compression configuration conflict connection constraints content continue
  conversion copy cost csv cube current cursor cycle data database day deallocate declare defaults
  deferred definer delete delimiter delimiters depends depth detach dictionary disable discard
  document domain double drop each enable encoding encrypted enum escape event exclude excluding
  exclusive execute explain expression extension external family filter finalize first following
  force forward function functions generated global granted groups handler header hold hour identity
  if immediate immutable implicit import include including increment index indexes inherit inherits
  inline input insensitive insert instead invoker isolation key label language large last leakproof
  level listen load local location lock locked logged mapping match matched materialized maxvalue
  merge method minute minvalue mode month move name names new next nfc nfd nfkc nfkd no normalized
  nothing notify nowait nulls object of off oids old operator option options ordinality others over
  overriding owned owner parallel parameter parser partial partition passing password plans policy
  preceding prepare prepared preserve prior privileges procedural procedure procedures program
  publication quote range read reassign recheck recursive ref referencing refresh reindex relative
  release rename repeatable replace replica reset restart restrict return returns revoke role
  rollback rollup routine routines rows rule savepoint schema schemas scroll search second security
  sequence sequences serializable server session set sets share show simple skip snapshot sql stable
  standalone start statement statistics stdin stdout storage stored strict strip subscription
  support sysid system tables tablespace temp template temporary text ties transaction transform
  trigger truncate trusted type types uescape unbounded uncommitted unencrypted unknown unlisten
  unlogged until update vacuum valid validate validator value varying version view views volatile
  whitespace within without work wrapper write xml year yes zone`;

const REQUIRING_AS = `
  array as char character create day except fetch filter for from grant group having hour intersect
  into isnull limit minute month notnull offset on order over overlaps precision returning second to
  union varying where window with within without year`;

const CATEGORIES = {
  R: "reserved",
  T: "reserved (can be function or type name)",
  C: "unreserved (cannot be function or type name)",
  U: "unreserved",
};

/** The unreserved words that later versions have added. */
const LATER_UNRESERVED = {
  16: "absent format indent keys scalar",
  17:
    "conditional empty error keep nested omit path plan quotes source string target unconditional",
  18: "enforced objects period virtual",
};

function keywordsOf(version: number): string[] {
  const later = Object.entries(LATER_UNRESERVED).filter(([since]) => Number(since) <= version);
  return [
    ...KEYWORDS,
    ...[...LATER_KEYWORDS].flatMap(([word, since]) => since <= version ? word : []),
    ...words(UNRESERVED),
    ...later.flatMap(([, list]) => list.split(" ")),
  ].filter((word) => word !== "recheck" || version < 18).sort();
}

function categoryOf(word: string): keyof typeof CATEGORIES {
  if (RESERVED.has(word) || word === "system_user") return "R";
  if (LATER_KEYWORDS.has(word)) return "C";
  return FUNCTION_OR_TYPE_ONLY.has(word) ? "T" : KEYWORDS.has(word) ? "C" : "U";
}

export function addKeywordFunctions(library: Library): void {
  library.set(
    "pg_get_keywords() -> (word text, catcode char, barelabel bool, catdesc text, baredesc text)",
    ({ result, context }) => () => {
      const requiringAs = words(REQUIRING_AS);
      return keywordsOf(context.version).map((word) => {
        const [code, isBare] = [categoryOf(word), !requiringAs.has(word)] as const;
        const use = isBare ? "can be bare label" : "requires AS";
        return new SqlRow(result.fields!, [word, code, isBare, CATEGORIES[code], use]);
      });
    },
  );
}
