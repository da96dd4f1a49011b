/** Collations. One is carried by a variant of a string type that has the same OID and another order. */
import { SqlError, unsupported } from "../sql_error.ts";
import { memoize } from "./memoize.ts";
import { bpchar, compareText, name, text, trimBlanks, varchar } from "./text.ts";
import type { Type } from "./type.ts";

const COLLATABLE: readonly Type[] = [text, varchar, bpchar, name];

function isCodePointOrder(collation: string): boolean {
  return ["C", "POSIX", "default", "ucs_basic", "C.utf8"].includes(collation);
}

/** Collations are deterministic: strings that ICU finds equal are ordered by code point. */
const orderOf = memoize((collation: string): typeof compareText => {
  if (isCodePointOrder(collation)) return compareText;
  // English has the root order, whereas `und` would mean the locale of the process.
  const locale = /^([a-z]{2,3}(?:-[A-Z][a-z]{3})?(?:-[A-Z]{2}|-\d{3})?)-x-icu$/.exec(collation)?.[1]
    ?.replace("und", "en");
  if (locale === undefined || Intl.Collator.supportedLocalesOf(locale).length === 0) {
    throw new SqlError("42704", `collation "${collation}" for encoding "UTF8" does not exist`);
  }
  const { compare } = new Intl.Collator(locale);
  return (a, b) => compare(a, b) || compareText(a, b);
});

/** The type under a collation: that of a column, or with `explicit` that of a COLLATE clause. */
export function collated(type: Type, collation: string | undefined, explicit = false): Type {
  if (collation === undefined) return type;
  const order = orderOf(collation);
  if (!COLLATABLE.some(({ oid }) => oid === type.oid)) {
    if (isCodePointOrder(collation)) return type;
    throw unsupported(`an ICU collation on type ${type.sqlName}`);
  }
  if (!explicit && !type.collation && isCodePointOrder(collation)) return type;
  const compare = type.oid === bpchar.oid
    ? (a: string, b: string) => order(trimBlanks(a), trimBlanks(b))
    : order;
  return { ...type, compare, collation: { name: collation, explicit } };
}

/** The type of a string that is computed from `inputs` (PostgreSQL 15, section 24.2.1). */
export function deriveCollation(type: Type, inputs: readonly { type: Type }[]): Type {
  if (type.category !== "S" || !inputs.some((input) => input.type.collation)) return type;
  const all = inputs.flatMap((input) => input.type.collation ?? []);
  const chosen = all.find(({ explicit }) => explicit) ?? all[0]!;
  const rival = all.find(({ name, explicit }) =>
    explicit === chosen.explicit && name !== chosen.name
  );
  if (!rival) {
    return COLLATABLE.some(({ oid }) => oid === type.oid)
      ? collated(type, chosen.name, chosen.explicit)
      : type;
  }
  throw new SqlError(
    "42P21",
    `collation mismatch between ${
      chosen.explicit ? "ex" : "im"
    }plicit collations "${chosen.name}" and "${rival.name}"`,
  );
}
