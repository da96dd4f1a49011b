/** Shortens the table of `@std/media-types`, which is in the bundle of every program with an `App`. */

interface MediaType {
  source?: string;
  extensions?: string[];
  charset?: string;
}

const TABLE = /(?<=^var db_default = )\{\n[^]*?^\}(?=;$)/m;

/** The registries that a type can come from. A row has a position in this list. */
const SOURCES = [undefined, "iana", "apache", "nginx"];
/** A row starts with one digit in this base: the length of the start that its type shares with the last. */
const RADIX = 36;

/** Turns the rows back into the table. */
const READER = `(rows) => {
  const table = {};
  let type = "";
  for (const row of rows.split(" ")) {
    const [rest, extensions, charset] = row.slice(2).split("|");
    type = type.slice(0, parseInt(row[0], ${RADIX})) + rest;
    table[type] = {
      source: ${JSON.stringify(SOURCES)}[row[1]] ?? void 0,
      extensions: extensions ? extensions.split(",") : void 0,
      charset: charset || void 0,
    };
  }
  return table;
}`;

function rowOf([type, { source, extensions, charset }]: [string, MediaType], last = ""): string {
  if (!SOURCES.includes(source)) throw new Error(`Cannot shorten ${type}: ${source} is unknown`);

  let shared = 0;
  while (shared < RADIX - 1 && shared < type.length && type[shared] === last[shared]) shared++;
  const fields = [type.slice(shared), extensions, charset].join("|").replace(/\|+$/, "");
  return `${shared.toString(RADIX)}${SOURCES.indexOf(source)}${fields}`;
}

/** Returns bundled code whose table has only what the functions read. Other code stays as it is. */
export function withShortMediaTable(code: string): string {
  return code.replace(TABLE, (table) => {
    const entries = Object.entries<MediaType>(new Function(`return ${table}`)())
      .filter(([, { extensions, charset }]) => extensions !== undefined || charset !== undefined);
    const rows = entries.map((entry, index) => rowOf(entry, entries[index - 1]?.[0]));
    return `(${READER})(${JSON.stringify(rows.join(" "))})`;
  });
}
