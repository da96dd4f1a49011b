// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { drawCases, GrammarParser, streamsOf } from "../../../parser/tests/_test_grammar_parser.ts";
import { acrossReleases, corrected } from "./releases.ts";

/** Makes a program that gets the stream of a text, and a function that expects several tokens. */
function onText(text, program, options = {}, extend = (base) => base) {
  return async (release) => {
    const { Lexer, TokenStream } = await release.load("parser");
    const lexer = new Lexer([
      { name: "space", pattern: "\\s+", skip: true },
      { name: "name", pattern: "[a-z]+" },
      { name: "number", pattern: "\\d+" },
      ...[..."=;()"].map((name) => ({ name, literal: name })),
    ]);
    const stream = new (extend(TokenStream))(lexer, text, { pairs: [["(", ")"]], ...options });
    return program(stream, (...kinds) => kinds.every((kind) => stream.expect(kind)));
  };
}

const ASSIGNMENT = ["name", "=", "number", ";"];
const messagesOf = (stream) => stream.diagnostics.map(({ message }) => message);

corrected(
  "`rewind()` erased the error of an earlier statement, so a wrong text passed",
  { "0.5.0": [], now: ["expected ';', found 'b'"] },
  onText("a = 1 b = 2;", (stream, all) => {
    const statement = () => {
      const start = stream.index;
      if (all("name", "(", ")", ";")) return;
      stream.rewind(start);
      all(...ASSIGNMENT);
    };
    while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
    return messagesOf(stream);
  }),
);

const AT_BRACKET = ["expected 'name', found ')'"];
acrossReleases(
  "A token at which two statements with `rewind()` fail has one error",
  { "0.5.0": AT_BRACKET, now: AT_BRACKET },
  onText("f); a = 1;", (stream, all) => {
    while (!stream.atEnd) {
      const start = stream.index;
      if (all("name", "(", ")", ";")) continue;
      stream.rewind(start);
      if (all("number", ";")) continue;
      stream.rewind(start);
      if (all(...ASSIGNMENT)) continue;
      stream.synchronize([], [";"]);
      if (stream.index === start) stream.advance();
    }
    return messagesOf(stream);
  }),
);

acrossReleases(
  "An earlier statement's error outlasts several attempts that fail at its token",
  { "0.5.0": [], now: ["expected ';', found 'b'"] },
  onText("a = 1 b = 2;", (stream, all) => {
    const statement = () => {
      const start = stream.index;
      for (const kind of ["(", "number"]) {
        if (all(kind)) return;
        stream.rewind(start);
      }
      all(...ASSIGNMENT);
    };
    while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
    return messagesOf(stream);
  }),
);

acrossReleases(
  "Random grammars with `rewind()` agree with a plain recogniser",
  { "0.5.0": ["a right text fails", "a wrong text passes", "recovery makes no progress"], now: [] },
  async (release) => {
    const streamOf = streamsOf(await release.load("parser"));
    const cases = Array.from({ length: 200 }, (_, seed) => drawCases(seed, "rewind")).flat();
    const faults = new Set();
    for (const drawn of cases) {
      try {
        const passes = new GrammarParser(streamOf(drawn), drawn.grammar).parse();
        if (passes && !drawn.isRight) faults.add("a wrong text passes");
        if (!passes && drawn.isRight) faults.add("a right text fails");
      } catch (error) {
        faults.add(error.message);
      }
    }
    return [...faults].sort();
  },
);

acrossReleases(
  "`rewind()` discards an error at the first token, also after `index` was read again",
  { "0.5.0": [[], []], now: [[], []] },
  onText("a 1", (stream) => {
    const backtrack = (start) => {
      stream.expect(";");
      if (stream.index === start) stream.rewind(start);
      return messagesOf(stream);
    };
    const atStart = backtrack(0);
    stream.advance();
    return [atStart, backtrack(stream.index)];
  }),
);

acrossReleases(
  "`rewind()` discards an error after a recovery that did not move, and a look at `index`",
  { "0.5.0": [[], [], true], now: [[], [], true] },
  onText("a b", (stream) => {
    const nameAfterNumber = () => {
      const start = stream.index;
      if (!stream.expect("number")) stream.synchronize(["name"]);
      if (stream.index === start) stream.rewind(start);
      stream.expect("name");
      return messagesOf(stream);
    };
    return [nameAfterNumber(), nameAfterNumber(), stream.expectEnd()];
  }),
);

const FAILURES = {
  "a failed `expect()`": (stream) => stream.expect("="),
  "a look at the token": (stream) => stream.expect("=") || stream.text(stream.index),
  "`synchronize()`": (stream) => stream.expect("=") || stream.synchronize(["name"]),
  "`recovering()`": (stream) => stream.recovering(() => stream.expect("="), ["name"]),
};

for (const [name, fail] of Object.entries(FAILURES)) {
  acrossReleases(
    `\`rewind(stream.index)\` discards the error at the current token after ${name}`,
    { "0.5.0": [[], true], now: [[], true] },
    onText("a b", (stream) => {
      stream.advance();
      fail(stream);
      stream.rewind(stream.index);
      stream.expect("name");
      return [messagesOf(stream), stream.expectEnd()];
    }),
  );
}

acrossReleases(
  "`rewind()` discards an attempt that recovers at its first token, and goes on",
  { "0.5.0": [], now: [] },
  onText("a b", (stream) => {
    stream.advance();
    const start = stream.index;
    if (!stream.expect("number")) stream.synchronize(["name"]);
    if (stream.index === start && !stream.accept("=")) stream.rewind(start);
    return messagesOf(stream);
  }),
);

acrossReleases(
  "A stray closing bracket has one diagnostic in a parser that rewinds",
  { "0.5.0": ["expected 'name', found ')'"], now: ["expected 'name', found ')'"] },
  onText("a; ) b;", (stream, all) => {
    const statement = () => {
      const start = stream.index;
      if (all("name", "(", ")", ";")) return;
      stream.rewind(start);
      all("name", ";");
    };
    while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
    return messagesOf(stream);
  }),
);

corrected(
  "Recovery reported the same error twice at a token that it did not skip",
  { "0.5.0": 2, now: 1 },
  onText("a; ) b;", (stream, all) => {
    while (!stream.atEnd) stream.recovering(() => all("name", ";"), ["name"], [";"]);
    return stream.diagnostics.length;
  }),
);

acrossReleases(
  "A subclass of `TokenStream` may declare `index` as a field, and assign it",
  { "0.5.0": ["b", 2, "a", 1], now: ["b", 2, "a", 1] },
  onText(
    "a b c",
    (stream) => {
      stream.index = 1;
      const assigned = stream.text(stream.advance());
      const advanced = stream.index;
      stream.index = 0;
      return [assigned, advanced, stream.text(stream.advance()), stream.index];
    },
    {},
    (TokenStream) =>
      class extends TokenStream {
        index = 0;
      },
  ),
);

acrossReleases(
  "A subclass of `TokenStream` with its own `attempt()` and `index` type-checks",
  { "0.5.0": "", now: "" },
  async ({ flags }) => {
    const file = await Deno.makeTempFile({ suffix: ".ts" });
    try {
      await Deno.writeTextFile(
        file,
        `import { TokenStream } from "@groundwork/std/parser";
        export class Parser extends TokenStream {
          override index = 0;
          attempt(rule: () => boolean): boolean {
            return rule();
          }
        }`,
      );
      const args = ["check", "--quiet", ...flags, file];
      const { stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
      return new TextDecoder().decode(stderr);
    } finally {
      await Deno.remove(file);
    }
  },
);

corrected(
  "After `rewind()`, recovery skipped a token because an abandoned attempt had stopped there",
  { "0.5.0": "", now: "b" },
  onText("a b", (stream, all) => {
    const statement = () => stream.recovering(() => all(...ASSIGNMENT), ["name"]);
    statement();
    stream.rewind(0);
    statement();
    return stream.text();
  }),
);

corrected(
  "A bracket that never closed hid the rest of a text from recovery",
  { "0.5.0": [[], 1], now: [["b", "d"], 2] },
  onText("a = = (1; b = 2; c = ; d = 4;", (stream, all) => {
    const names = [];
    while (!stream.atEnd) {
      const name = stream.text();
      if (stream.recovering(() => all(...ASSIGNMENT), [], [";"])) names.push(name);
    }
    return [names, stream.diagnostics.length];
  }),
);

corrected(
  "Monkey crashed on an assignment to an outer name that the function declares later",
  { "0.5.0": Array(8).fill("TypeError"), now: Array(8).fill("2") },
  async (release) => {
    const { inspect, Monkey } = await release.load("parser/monkey");
    const programs = [
      "fn(x) { fn() { x = 2; let x = 0; }(); x }(1)",
      "fn(x) { fn() { let x = fn() { x = 2 }(); }(); x }(1)",
    ];
    return programs.flatMap((text) =>
      ["eval", "vm", "jit", "wasm"].map((engine) => {
        try {
          return inspect(new Monkey({ engine }).run(text));
        } catch (error) {
          return error.name;
        }
      })
    );
  },
);

acrossReleases(
  "Monkey reports the errors after a bracket that never closes",
  { "0.5.0": 1, now: 2 },
  async (release) => {
    const { parseMonkey } = await release.load("parser/monkey");
    return parseMonkey("let = (1;\nlet b = ;").diagnostics.length;
  },
);

acrossReleases(
  "A `.proto` file has the errors after a bracket that never closes",
  { "0.5.0": ["=", ""], now: ["=", ";"] },
  async (release) => {
    const { parseProto } = await release.load("rpc/protobuf");
    const text = "message A { optional int32 = [1; }\nmessage B { optional int32 b = ; }";
    const { diagnostics } = await parseProto(text).catch((error) => error);
    return diagnostics.map(({ span }) => text.slice(span.start, span.end));
  },
);

corrected(
  "`expectEnd()` refused a right text that had more warnings than `maxDiagnostics`",
  { "0.5.0": false, now: true },
  onText("", (stream) => {
    const warning = { severity: "warning", code: "style", message: "odd", span: stream.span() };
    stream.report(warning);
    stream.report(warning);
    return stream.expectEnd();
  }, { maxDiagnostics: 1 }),
);
