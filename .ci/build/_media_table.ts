/** Shortens the table of `@std/media-types`, which is in the bundle of every program with an `App`. */

interface MediaType {
  source?: string;
  extensions?: string[];
  charset?: string;
}

const TABLE = /(?<=^var db_default = )\{\n[^]*?^\}(?=;$)/m;

/** Turns the rows back into the entries. */
const READER = `(row) => {
  const [type, source, extensions, charset] = row.split("|");
  const entry = {
    source: source || void 0,
    extensions: extensions ? extensions.split(",") : void 0,
    charset: charset || void 0,
  };
  return [type, entry];
}`;

function rowOf([type, { source, extensions, charset }]: [string, MediaType]): string[] {
  if (extensions === undefined && charset === undefined) return [];
  return [[type, source, extensions, charset].join("|").replace(/\|+$/, "")];
}

/** Returns bundled code whose table has only what the functions read. Other code stays as it is. */
export function withShortMediaTable(code: string): string {
  return code.replace(TABLE, (table) => {
    const entries = Object.entries<MediaType>(new Function(`return ${table}`)());
    const rows = JSON.stringify(entries.flatMap(rowOf).join(" "));
    return `Object.fromEntries(${rows}.split(" ").map(${READER}))`;
  });
}
