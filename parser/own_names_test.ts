// @ts-nocheck: tests need no type annotations
/** A program's object may have any names beside those of its interface. */
import { assertEquals } from "@std/assert";
import { Lexer, SourceText, TokenStream } from "./mod.ts";

function refuse() {
  throw new Error("The program's own member was called");
}

/** Returns a subclass whose instances have fields of these names, which throw if they are called. */
const withOwn = (Base, ...names) =>
  class extends Base {
    constructor(...args) {
      super(...args);
      for (const name of names) this[name] = refuse;
    }
  };

Deno.test("subclasses of `TokenStream` and `SourceText` may have members of their own", () => {
  const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
  const stream = new (withOwn(TokenStream, "backtracking"))(lexer, "42");
  const start = stream.mark();
  if (!(stream.expect("number") && stream.expect(";"))) stream.rewind(start);
  const text = stream.text();
  stream.expect(";");

  const Text = withOwn(SourceText, "offset", "editorPosition", "editorRange", "editorOffset");
  assertEquals(text, "42");
  assertEquals(stream.diagnostics.length, 1);
  assertEquals(new Text("a\nb").position(2).line, 2);
});
