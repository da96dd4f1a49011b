/** A DOCTYPE token. */
export interface Doctype {
  /** Its name in lower case. */
  readonly name: string | undefined;
  /** Its public identifier. */
  readonly publicId: string | undefined;
  /** Its system identifier. */
  readonly systemId: string | undefined;
  /** Whether it is malformed in a way that puts a browser into quirks mode. */
  readonly forceQuirks: boolean;
}

/** HTML folds the case of ASCII letters only. */
export function asciiLowerCase(text: string): string {
  return text.toLowerCase() === text ? text : text.replace(/[A-Z]+/g, (run) => run.toLowerCase());
}

/** The DOCTYPE states, over the text between `<!DOCTYPE` and the `>` that ends every one of them. */
export function readDoctype(text: string, isClosed: boolean): Doctype {
  let rest = text;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    const match = pattern.exec(rest);
    rest = rest.slice(match?.[0].length).replace(/^[\t\n\f ]+/, "");
    return match;
  };
  const name = take(/^[\t\n\f ]*([^\t\n\f ]*)/)![1] || undefined;
  const ids: (string | undefined)[] = [];
  const token = (forceQuirks: boolean): Doctype => (
    { name: name && asciiLowerCase(name), publicId: ids[0], systemId: ids[1], forceQuirks }
  );
  if (rest === "") return token(name === undefined || !isClosed);
  if (take(/^system/i)) ids.push(undefined);
  else if (!take(/^public/i)) return token(true);
  while (ids.length < 2) {
    const [, , id, closingQuote] = take(/^(["'])(.*?)(\1|$)/s) ?? [];
    ids.push(id);
    if (!closingQuote) return token(true);
    if (rest === "") return token(!isClosed);
  }
  return token(false);
}
