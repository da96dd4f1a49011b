import { HASH_TYPE } from "./arguments.ts";
import { chooserOf } from "./_consistent_hash.ts";
import type { BindingDefinition } from "./definitions.ts";
import { type FieldTable, fingerprint } from "./fields.ts";

/** A word of the routing keys of bindings. */
interface Node {
  readonly children: Map<string, Node>;
  readonly bindings: Set<BindingDefinition>;
  readonly isHash: boolean;
}

const newNode = (word: string): Node => ({
  children: new Map(),
  bindings: new Set(),
  isHash: word === "#",
});

const wordsOf = (key: string): string[] => key === "" ? [] : key.split(".");

/** Adds a node, and those that `#` reaches from it without a word. */
function reach(nodes: Set<Node>, node: Node | undefined): void {
  for (; node !== undefined; node = node.children.get("#")) nodes.add(node);
}

function matchesHeaders(pattern: FieldTable, headers: FieldTable): boolean {
  const mode = pattern["x-match"] as string | undefined ?? "all";
  const names = Object.keys(pattern).filter((name) =>
    mode.endsWith("-with-x") ? name !== "x-match" : !name.startsWith("x-")
  );
  // A void value asks only that the header be there.
  const holds = (name: string) =>
    Object.hasOwn(headers, name) &&
    (pattern[name] === null || fingerprint(pattern[name]) === fingerprint(headers[name]));
  return mode.startsWith("all") ? names.every(holds) : names.some(holds);
}

/** The bindings that start at one exchange, indexed for each type of exchange. */
export class Bindings {
  readonly all: Set<BindingDefinition> = new Set();
  readonly #byKey = new Map<string, Set<BindingDefinition>>();
  /** Built when a topic exchange first needs it. */
  #trie: Node | undefined;
  /** Built when a consistent-hash exchange first needs it after a change. */
  #choose: ((text: string) => BindingDefinition) | undefined;

  add(binding: BindingDefinition): void {
    this.all.add(binding);
    this.#choose = undefined;
    const { routingKey } = binding;
    this.#byKey.set(routingKey, (this.#byKey.get(routingKey) ?? new Set()).add(binding));
    if (this.#trie) this.#pathOf(binding).at(-1)!.bindings.add(binding);
  }

  delete(binding: BindingDefinition): void {
    this.all.delete(binding);
    this.#choose = undefined;
    const same = this.#byKey.get(binding.routingKey)!;
    if (same.delete(binding) && same.size === 0) this.#byKey.delete(binding.routingKey);
    if (!this.#trie) return;
    const [path, words] = [this.#pathOf(binding), wordsOf(binding.routingKey)];
    path.at(-1)!.bindings.delete(binding);
    for (let i = words.length; i > 0 && path[i]!.bindings.size + path[i]!.children.size < 1; i--) {
      path[i - 1]!.children.delete(words[i - 1]!);
    }
  }

  #pathOf(binding: BindingDefinition): Node[] {
    const path = [this.#trie!];
    for (const word of wordsOf(binding.routingKey)) {
      const { children } = path.at(-1)!;
      if (!children.has(word)) children.set(word, newNode(word));
      path.push(children.get(word)!);
    }
    return path;
  }

  match(type: string, routingKey: string, headers: FieldTable): Iterable<BindingDefinition> {
    if (type === "fanout") return this.all;
    if (type === "direct") return this.#byKey.get(routingKey) ?? [];
    if (type === HASH_TYPE) return [(this.#choose ??= chooserOf(this.all))(routingKey)];
    if (type === "topic") return this.#matchTopic(routingKey);
    return [...this.all].filter((binding) => matchesHeaders(binding.arguments, headers));
  }

  /** Follows all patterns at once, so that many `#` cost no backtracking. */
  #matchTopic(routingKey: string): BindingDefinition[] {
    if (!this.#trie) {
      this.#trie = newNode("");
      for (const binding of this.all) this.#pathOf(binding).at(-1)!.bindings.add(binding);
    }
    let nodes = new Set<Node>();
    reach(nodes, this.#trie);
    for (const word of wordsOf(routingKey)) {
      const next = new Set<Node>();
      for (const node of nodes) {
        if (node.isHash) reach(next, node);
        reach(next, node.children.get(word));
        reach(next, node.children.get("*"));
      }
      nodes = next;
    }
    const found: BindingDefinition[] = [];
    for (const node of nodes) for (const binding of node.bindings) found.push(binding);
    return found;
  }
}
