/** Keys may come from a program's input, so a store starts anew at this size: about 8 MB. */
export const MAX_WEIGHT = 40_000;
/** A text takes as much memory as one more node for each of this many characters. */
const NODE_CHARACTERS = 64;

interface Node<Value> {
  value: Value | undefined;
  next: Map<unknown, Node<Value>> | undefined;
}

/** A bounded map whose keys are lists of tokens, which are compared as the keys of a `Map` are. */
export class TokenStore<Value> {
  #root: Node<Value> = { value: undefined, next: undefined };
  #weight = 0;

  get(tokens: readonly unknown[]): Value | undefined {
    let node: Node<Value> | undefined = this.#root;
    for (let at = 0; at < tokens.length && node !== undefined; at++) {
      node = node.next?.get(tokens[at]);
    }
    return node?.value;
  }

  /** Adds a value, unless its key alone would fill the store. */
  set(tokens: readonly unknown[], value: Value): void {
    // Nodes that keys share count for each, which leaves room for the values.
    const weight = tokens.reduce<number>(
      (sum, token) => sum + 1 + (typeof token === "string" ? token.length / NODE_CHARACTERS : 0),
      0,
    );
    if (weight > MAX_WEIGHT) return;
    if (this.#weight + weight > MAX_WEIGHT) {
      this.#root = { value: undefined, next: undefined };
      this.#weight = 0;
    }
    this.#weight += weight;

    let node = this.#root;
    for (const token of tokens) {
      const next = node.next ??= new Map();
      if (!next.has(token)) next.set(token, { value: undefined, next: undefined });
      node = next.get(token)!;
    }
    node.value = value;
  }
}
