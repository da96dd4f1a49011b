/** The token types of the default parser with their descriptions (PostgreSQL 15, table 12.1). */
export const TOKEN_TYPES = {
  asciiword: "Word, all ASCII",
  word: "Word, all letters",
  numword: "Word, letters and digits",
  email: "Email address",
  url: "URL",
  host: "Host",
  sfloat: "Scientific notation",
  version: "Version number",
  hword_numpart: "Hyphenated word part, letters and digits",
  hword_part: "Hyphenated word part, all letters",
  hword_asciipart: "Hyphenated word part, all ASCII",
  blank: "Space symbols",
  tag: "XML tag",
  protocol: "Protocol head",
  numhword: "Hyphenated word, letters and digits",
  asciihword: "Hyphenated word, all ASCII",
  hword: "Hyphenated word, all letters",
  url_path: "URL path",
  file: "File or path name",
  float: "Decimal notation",
  int: "Signed integer",
  uint: "Unsigned integer",
  entity: "XML entity",
} as const;

export type TokenType = keyof typeof TOKEN_TYPES;

/** The numbers by which configurations refer to token types. */
export const TOKEN_IDS: ReadonlyMap<string, number> = new Map(
  Object.keys(TOKEN_TYPES).map((name, index) => [name, index + 1]),
);

/** The OID of the only parser, `default`. */
export const DEFAULT_PARSER = 3722;
