/** The character classes of POSIX in the C locale, each as an expression that matches its members. */
export const POSIX_CLASSES: Readonly<Record<string, RegExp>> = {
  alnum: /[0-9A-Za-z]/,
  alpha: /[A-Za-z]/,
  blank: /[ \t]/,
  cntrl: /[^ -~\x80-\xff]/,
  digit: /[0-9]/,
  graph: /[!-~]/,
  lower: /[a-z]/,
  print: /[ -~]/,
  punct: /[!-/:-@[-`{-~]/,
  space: /[ \t-\r]/,
  upper: /[A-Z]/,
  xdigit: /[0-9A-Fa-f]/,
};

/** Returns the bytes that pass a test, as one string. */
export function bytesWhere(test: (character: string) => boolean): string {
  return Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).filter(test).join("");
}
