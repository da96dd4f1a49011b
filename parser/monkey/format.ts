import { partitionPoint } from "../../_internal/partition_point.ts";
import { SourceText, TokenBuffer, walk } from "../mod.ts";
import {
  type BlockNode,
  childrenOf,
  type MonkeyNode,
  type ProgramNode,
  type Statement,
} from "./ast.ts";
import { MonkeySyntaxError } from "./errors.ts";
import { monkeyLexer } from "./lexer.ts";
import { parseMonkey } from "./parser.ts";
import { type AttachedComments, printProgram } from "./print.ts";

interface Comment {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/**
 * Formats a program as `formatProgram()` does and keeps its comments: one behind a statement stays there, one on lines of
 * its own stays before what follows it, and one in the middle of a statement goes before that.
 *
 * @throws {MonkeySyntaxError} If it cannot be parsed.
 *
 * @example
 * ```ts
 * import { formatMonkey } from "@groundwork/std/parser/monkey";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(formatMonkey("// one\nlet a=1 // two\n"), "// one\nlet a = 1; // two\n");
 * ```
 */
export function formatMonkey(source: string | SourceText, width = 80): string {
  const text = typeof source === "string" ? new SourceText(source) : source;
  const { program, diagnostics } = parseMonkey(text);
  if (diagnostics.length > 0) throw new MonkeySyntaxError(diagnostics, text);
  return printProgram(program, width, attach(program, text.text));
}

/** The comments of a program, in order. */
function commentsOf(text: string): Comment[] {
  const skipped = new TokenBuffer();
  monkeyLexer.tokenize(text, skipped);
  const comments: Comment[] = [];
  for (let i = 0; i < skipped.length; i++) {
    if (skipped.kinds[i] !== monkeyLexer.kind("comment")) continue;
    const start = skipped.starts[i]!;
    const end = skipped.ends[i]!;
    comments.push({ start, end, text: text.slice(start, end).trimEnd() });
  }
  return comments;
}

/** Finds the statement or block that each comment belongs to. */
function attach(program: ProgramNode, text: string): AttachedComments {
  const attached: AttachedComments = { before: new Map(), behind: new Map(), last: new Map() };
  const comments = commentsOf(text);
  if (comments.length === 0) return attached;
  const blocks: (BlockNode | ProgramNode)[] = [];
  walk<MonkeyNode>(program, childrenOf, {
    enter(node) {
      if (node.kind === "Quote" || node.kind === "Template") return "skip"; // printed on one line
      if (node.kind === "Block" || node.kind === "Program") blocks.push(node);
      return undefined;
    },
  });
  // From the outside in: the last one that holds a comment is the innermost.
  blocks.sort((a, b) => a.start - b.start || b.end - a.end);
  const add = <K>(map: Map<K, string[]>, key: K, comment: string) => {
    const list = map.get(key);
    if (list) list.push(comment);
    else map.set(key, [comment]);
  };
  const open: (BlockNode | ProgramNode)[] = [];
  let next = 0;
  for (const comment of comments) {
    while (next < blocks.length && blocks[next]!.start <= comment.start) open.push(blocks[next++]!);
    while (open.length > 1 && open.at(-1)!.end <= comment.start) open.pop();
    const block = open.at(-1) ?? program;
    const { statements } = block;
    const place = firstEndingBehind(statements, comment.start);
    const before = statements[place - 1];
    const following = statements[place];
    const inside = following !== undefined && following.start < comment.start;
    if (!inside && before && !text.slice(before.end, comment.start).includes("\n")) {
      add(attached.behind, before, comment.text);
    } else if (following) add(attached.before, following, comment.text);
    else add(attached.last, block, comment.text);
  }
  return attached;
}

function firstEndingBehind(statements: readonly Statement[], offset: number): number {
  return partitionPoint(0, statements.length, (at) => statements[at]!.end <= offset);
}
