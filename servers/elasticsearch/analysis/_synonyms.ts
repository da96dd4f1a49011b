/** Synonyms, from rules in Solr's format: `a, b, c` or `a, b => c`. */
import type { Parameters } from "./parameters.ts";
import { allTokens, type Filter, type Token, type TokenStream } from "./_token.ts";

/** A node of the tree of the rules' left sides, with an edge for each word. */
interface Node {
  readonly children: Map<string, Node>;
  /** The phrases for the words up to here, by their text. */
  readonly outputs: Map<string, readonly string[]>;
  keepsOriginal: boolean;
}

/** Splits a phrase of a rule as the stages before the filter split a text. */
export type Analyze = (text: string) => Token[];

/** The most pairs that the rules may expand to: a list of n equivalent words has n² of them. */
const MAX_PAIRS = 2_000_000;

function newNode(): Node {
  return { children: new Map(), outputs: new Map(), keepsOriginal: false };
}

function readSynonyms(parameters: Parameters, analyze: Analyze): Node {
  const given = parameters.value("synonyms");
  const rules = typeof given === "string" ? given.split("\n") : parameters.strings("synonyms");
  const expands = parameters.boolean("expand", true);
  const isLenient = parameters.boolean("lenient", false);
  parameters.boolean("updateable", false);
  parameters.pick("format", parameters.string("format", "solr"), { solr: true });
  const readPhrases = (side: string) =>
    (side.match(/(?:\\.|[^,\\]+)+/gs) ?? []).flatMap((phrase) => {
      const tokens = analyze(phrase.replace(/\\(.)/gs, "$1").trim());
      if (tokens.length > 0 && tokens.every(({ increment }) => increment === 1)) {
        return [tokens.map(({ term }) => term)];
      }
      if (isLenient) return [];
      throw parameters.error(
        `the filters before it drop or double a word of ${JSON.stringify(phrase.trim())}. ` +
          'Put it before them, or set "lenient".',
      );
    });
  const root = newNode();
  let pairs = 0;
  for (const rule of rules) {
    if (/^\s*(?:#|$)/.test(rule)) continue;
    const sides = rule.split(/(?<!\\)=>/);
    if (sides.length > 2) throw parameters.error(`${JSON.stringify(rule)} has more than one "=>"`);
    const [inputs, replacements] = sides.map(readPhrases) as [string[][], string[][]?];
    const keepsOriginal = replacements === undefined && expands;
    const outputs = replacements ?? (expands ? inputs : inputs.slice(0, 1));
    pairs += inputs.length * outputs.length;
    if (pairs > MAX_PAIRS) throw parameters.error(`its rules make more than ${MAX_PAIRS} pairs`);
    for (const input of inputs) {
      let node = root;
      for (const word of input) {
        if (!node.children.has(word)) node.children.set(word, newNode());
        node = node.children.get(word)!;
      }
      for (const output of outputs) {
        if (keepsOriginal && output === input) continue;
        node.outputs.set(output.join("\0"), output);
        node.keepsOriginal ||= keepsOriginal;
      }
    }
  }
  return root;
}

/** Finds the longest rule that matches from a token on, with the tokens that it takes. */
function longestMatch(root: Node, tokens: Token[], from: number): [Node, Token[]] | undefined {
  let best: Node | undefined;
  let end = from;
  for (let node: Node | undefined = root, at = from; node && at < tokens.length; at++) {
    node = node.children.get(tokens[at]!.term);
    if (node?.outputs.size) [best, end] = [node, at + 1];
  }
  return best && [best, tokens.slice(from, end)];
}

function synonym(term: string, start: number, end: number): Token {
  return { term, increment: 1, start, end, length: 1, type: "SYNONYM", isKeyword: false };
}

/** Pushes paths that share their first and last node, and have the nodes in between to themselves. */
function pushPaths(paths: Token[][], increment: number, next: TokenStream): void {
  const last = paths.reduce((nodes, path) => nodes + path.length - 1, 1);
  let inner = 1;
  paths.forEach((path, index) => {
    const length = path.length === 1 ? last : inner;
    inner += path.length - 1;
    next.push({ ...path[0]!, increment: index === 0 ? increment : 0, length });
  });
  let node = 1;
  for (const path of paths) {
    for (let at = 1; at < path.length; at++, node++) {
      next.push({ ...path[at]!, increment: 1, length: at === path.length - 1 ? last - node : 1 });
    }
  }
}

/** Makes the filter `synonym_graph`, which gives each phrase a path of its own through the positions. */
export function synonymGraph(parameters: Parameters, analyze: Analyze): Filter {
  const root = readSynonyms(parameters, analyze);
  return allTokens((tokens, next) => {
    for (let at = 0; at < tokens.length;) {
      const match = longestMatch(root, tokens, at);
      if (match === undefined) {
        next.push(tokens[at++]!);
        continue;
      }
      const [{ outputs, keepsOriginal }, matched] = match;
      const { start, increment } = matched[0]!;
      const { end } = matched.at(-1)!;
      const paths = [...outputs.values()].map((words) =>
        words.map((word) => synonym(word, start, end))
      );
      pushPaths(keepsOriginal ? [...paths, matched] : paths, increment, next);
      at += matched.length;
    }
  });
}

/** Makes the filter `synonym`, which puts the nth word of each phrase at the nth position of the match. */
export function stackedSynonyms(parameters: Parameters, analyze: Analyze): Filter {
  const root = readSynonyms(parameters, analyze);
  return allTokens((tokens, next) => {
    const stacks: { term: string; end: number | undefined; length: number }[][] = [];
    const replaced = new Set<Token>();
    for (let at = 0; at < tokens.length;) {
      const match = longestMatch(root, tokens, at);
      if (match === undefined) {
        at++;
        continue;
      }
      const [{ outputs, keepsOriginal }, matched] = match;
      if (!keepsOriginal) matched.forEach((token) => replaced.add(token));
      for (const words of outputs.values()) {
        const end = words.length === 1 ? matched.at(-1)!.end : undefined;
        const length = words.length === 1 && keepsOriginal ? matched.length : 1;
        words.forEach((term, index) => (stacks[at + index] ??= []).push({ term, end, length }));
      }
      at += matched.length;
    }
    for (let at = 0; at < Math.max(tokens.length, stacks.length); at++) {
      const { start, end } = tokens[at] ?? tokens.at(-1)!;
      const token = tokens[at];
      let increment = token?.increment ?? 1;
      if (token && !replaced.has(token)) {
        next.push(token);
        increment = 0;
      }
      for (const word of stacks[at] ?? []) {
        next.push({
          ...synonym(word.term, start, word.end ?? end),
          increment,
          length: word.length,
        });
        increment = 0;
      }
    }
  });
}

/** The filter `flatten_graph`, which lays the paths of a graph over each other, for an index. */
export const FLATTEN_GRAPH: Filter = allTokens((tokens, next) => {
  // A node moves to the length of the longest path that reaches it.
  const moved = new Map<number, number>();
  let node = -1;
  let lastNode = 0;
  const edges = tokens.map((token) => {
    node += token.increment;
    // No path reaches the node after a stop word.
    if (!moved.has(node)) {
      moved.set(node, (moved.get(lastNode) ?? 0) + Math.max(node - lastNode, 0));
    }
    const from = moved.get(node)!;
    const to = node + token.length;
    moved.set(to, Math.max(moved.get(to) ?? 0, from + 1));
    lastNode = Math.max(lastNode, to);
    return { token, from, to };
  }).sort((one, other) => one.from - other.from);
  // Offsets must not go backwards, so the tokens at a node share theirs.
  const starts = new Map<number, number>();
  const ends = new Map<number, number>();
  for (const { token, from, to } of edges) {
    starts.set(from, Math.max(starts.get(from) ?? 0, token.start));
    ends.set(moved.get(to)!, Math.min(ends.get(moved.get(to)!) ?? Infinity, token.end));
  }
  let position = -1;
  let start = 0;
  for (const { token, from, to } of edges) {
    start = Math.max(start, starts.get(from)!);
    const end = Math.max(start, ends.get(moved.get(to)!)!);
    next.push({ ...token, increment: from - position, length: moved.get(to)! - from, start, end });
    position = from;
  }
});
