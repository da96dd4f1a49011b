const METHODS = new Set("GET HEAD POST PUT PATCH DELETE OPTIONS CONNECT TRACE QUERY".split(" "));

/** A method as a label: clients can make up any number of them. */
export function methodLabel(method: string): string {
  return METHODS.has(method) ? method : "_OTHER";
}
