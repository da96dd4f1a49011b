import { JsonPath, JsonSchema, Lexer, parse, stringify, TokenStream } from "@groundwork/std/parser";

const encode = (text) => new TextEncoder().encode(text);

export const PARSER_CASES = [
  {
    name: "JSON with enough objects of one shape to generate code, where that is allowed",
    run() {
      const text = JSON.stringify(
        Array.from({ length: 5_000 }, (_, id) => ({ id, name: "Zoë 😀" })),
      );
      return [stringify(parse(text)) === text, stringify(parse(encode(text))) === text];
    },
    is: [true, true],
  },
  {
    name: "JSON5",
    run: () => parse("{a: [0x10,], /* b */}", { dialect: "json5" }),
    is: { a: [16] },
  },
  {
    name: "the place of a syntax error",
    run: () =>
      Promise.resolve('{\n "a": }').then(parse).catch(({ line, column }) => [line, column]),
    is: [2, 7],
  },
  {
    name: "JSONPath",
    run: () => new JsonPath("$[?match(@, 'a.')]").values(["ab", "b"]),
    is: ["ab"],
  },
  {
    name: "JSON Schema with a format",
    run() {
      const { validate } = JsonSchema.strict({ type: "string", format: "email" })["~standard"];
      return ["ada@example.com", "ada"].map((text) => "value" in validate(text));
    },
    is: [true, false],
  },
  {
    name: "a lexer's diagnostic",
    run() {
      const lexer = new Lexer([{ name: "word", pattern: "[a-z]+" }, { name: "=", literal: "=" }]);
      const stream = new TokenStream(lexer, "port=");
      for (const kind of ["word", "=", "word"]) stream.expect(kind);
      return stream.diagnostics[0].message;
    },
    is: "expected 'word', found the end of the input",
  },
];
