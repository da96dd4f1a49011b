import { assertStringIncludes } from "@std/assert";
import { registerModel } from "./register_machine.ts";
import { checkLinearizability, drawHistory } from "./mod.ts";

Deno.test("drawHistory() numbers the valid order and marks a stale read", () => {
  const report = checkLinearizability(registerModel, [
    { client: 0, input: { kind: "put", key: "<a>", value: "1" }, call: 0, output: "ok", return: 1 },
    { client: 1, input: { kind: "get", key: "<a>" }, call: 2, output: "", return: 3 },
  ]);
  const page = drawHistory(report, ({ input }) => `${input.kind} ${input.key}`);
  assertStringIncludes(page, '"ordered" style="grid-area:1/2/auto/4"><b>1</b> put &lt;a&gt;');
  assertStringIncludes(page, '"stuck" style="grid-area:2/4/auto/6"><b></b> get &lt;a&gt;');
});
