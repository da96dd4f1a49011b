/** The codes of `pg_type.typcategory`. */
const CODES = {
  array: "A",
  boolean: "B",
  composite: "C",
  datetime: "D",
  enum: "E",
  numeric: "N",
  pseudo: "P",
  range: "R",
  string: "S",
  timespan: "T",
  "user-defined": "U",
  "bit string": "V",
  unknown: "X",
};

/** Whether a type is in one of the categories. */
export function inCategory(type: { category: string }, ...names: (keyof typeof CODES)[]): boolean {
  return names.some((name) => CODES[name] === type.category);
}
