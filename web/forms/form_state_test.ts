// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import { HttpError } from "../http_error.ts";
import { createElement as h } from "../jsx/mod.ts";
import { validate, ValidationError } from "../validation/validate.ts";
import { TemplateSet } from "../template/mod.ts";
import { FormState } from "./form_state.ts";

const DIGITS = { type: "string", enum: ["1234"] };
const Order = JsonSchema.strict({
  type: "object",
  properties: {
    password: DIGITS,
    pin: DIGITS,
    lines: { type: "array", items: { type: "object", properties: { qty: { type: "integer" } } } },
  },
});

/** Returns the status, and the state that `onInvalid` got. */
async function refuse(body, { handler = (c) => c.text("Saved"), ...parts } = {}) {
  let form;
  const onInvalid = (c, refused) => {
    form = refused;
    return c.text("Again");
  };
  const app = new App({ logError() {} }).post(
    "/",
    validate({ form: Order, onInvalid, ...parts }, handler),
  );
  const { status } = await app.request("/", { method: "POST", body });
  return { status, form };
}

Deno.test("`onInvalid` gets each message under the name that its field was sent with", async () => {
  const { status, form } = await refuse(
    new URLSearchParams("lines[7][qty]=x&lines[3][qty]=1e1&lines[8][qty]="),
  );
  assertEquals([status, form.errors.map(({ name }) => name)], [422, ["lines[7][qty]"]]);
  assertEquals(form.rows("lines", 2).map((row) => [row, form.value(`${row}.qty`)]), [
    ["lines[3]", "1e1"],
    ["lines[7]", "x"],
    ["lines[8]", ""],
    ["lines[9]", ""],
  ]);
  assertEquals(form.input("lines.7.qty")["aria-invalid"], "true");
});

Deno.test("`FormState` shows neither a password nor a file, also in a message", async () => {
  const body = new FormData();
  for (const name of ["password", "pin"]) body.set(name, "secret");
  body.set("photo", new File(["secret"], "secret.png"));

  const { form } = await refuse(body);
  const shown = [
    form.input("pin", "password"),
    form.input("password"),
    form.input("photo"),
    form.errors,
  ];
  assertEquals([form.errors.length, JSON.stringify(shown).includes("secret")], [2, false]);
});

Deno.test("`onInvalid` runs for the handler's verdict on the form, and for no other error", async () => {
  const failing = (error) => ({ handler: () => Promise.reject(error) });
  const body = new URLSearchParams("pin=1234");
  const issue = { in: "form", path: "pin", message: "is wrong" };
  assertEquals(
    (await refuse(body, failing(new ValidationError([issue])))).form.error("pin"),
    "is wrong",
  );
  assertEquals(await refuse(body, failing(new Error("down"))), { status: 500, form: undefined });

  const query = () => Promise.reject(new HttpError(400, "is wrong"));
  assertEquals(await refuse(body, { query }), { status: 400, form: undefined });
  assertThrows(() => validate({ json: Order, onInvalid() {} }, () => {}), TypeError, "needs");
});

Deno.test("`FormState` writes the same attributes in JSX and in a template", () => {
  const form = new FormState({ title: '"><b>', size: 2 });
  const templates = new TemplateSet();
  templates.add("page", `<input {{.input "title"}}><option {{.option "size" 2}}></option>`);

  const jsx = `${h("input", { ...form.input("title") })}${
    h("option", { ...form.option("size", 2) })
  }`;
  const expected = '<input name="title" type="text" value="&quot;&gt;&lt;b&gt;">' +
    '<option value="2" selected></option>';
  assertEquals([templates.render("page", form), jsx.replace("&#34;", "&quot;")], [
    expected,
    expected,
  ]);
});

Deno.test("`FormState.input()` shows an instant only in a zone that it was given", () => {
  const values = { at: new Date("2027-07-01T22:30:00Z") };
  const form = new FormState(values, { timeZone: "Europe/Berlin" });
  assertEquals(["datetime-local", "date", "time"].map((type) => form.input("at", type).value), [
    "2027-07-02T00:30",
    "2027-07-02",
    "00:30",
  ]);
  assertThrows(() => new FormState(values).input("at", "datetime-local"), TypeError, "timeZone");
});

Deno.test("`FormState` refuses to show a stored list or object as one text", async () => {
  const stored = new FormState({ meta: { a: 1 }, tags: ["a", "b"], none: [], days: [new Date(0)] });
  for (const name of ["meta", "tags", "none", "days"]) {
    assertThrows(() => stored.value(name), TypeError, "json()");
    for (const type of ["hidden", "date"]) assertThrows(() => stored.input(name, type), TypeError);
  }
  assertEquals([stored.value("meta[a]"), stored.value("tags[1]")], ["1", "b"]);

  // No request can make the page fail.
  const { form } = await refuse(new URLSearchParams("pin=a&pin=b&note[a]=1&meta={"));
  assertEquals([form.value("pin"), form.value("note"), form.json("meta")], ["a", "", "{"]);
});

Deno.test("`FormState.input()` does not let the stored value limit the next one", () => {
  const form = new FormState({ price: 19.99, exact: "12:00:30", round: "12:00" });
  const inputs = [["price", "number"], ["exact", "time"], ["round", "time"], ["price", "text"]];
  assertEquals(
    inputs.map(([name, type]) => form.input(name, type).step),
    ["any", "any", undefined, undefined],
  );
});

Deno.test("`FormState.rows()` counts a row with only a hidden `false` as a spare one", async () => {
  const { form } = await refuse(new URLSearchParams("pin=x&lines[0][qty]=&lines[0][gift]=false"));
  assertEquals(form.rows("lines", 1), ["lines[0]"]);
});

Deno.test("`FormState` chooses a decimal by its value, and a code by its text", () => {
  const cases = [
    { stored: "7.00", choice: 7, isChosen: true },
    { stored: "7.00", choice: "7", isChosen: true },
    { stored: "7.50", choice: 7.5, isChosen: true },
    { stored: "70", choice: 7, isChosen: false },
    { stored: "007", choice: "7", isChosen: false },
    { stored: "1.10", choice: "1.1", isChosen: false },
  ];
  for (const { stored, choice, isChosen } of cases) {
    const form = new FormState({ a: stored });
    assertEquals(form.option("a", choice).selected, isChosen, stored);
    assertEquals(form.input("a", "radio", choice).checked, isChosen, stored);
  }
});

Deno.test("`FormState.select()` keeps an unlisted value, and names a spare row's preset", () => {
  const templates = new TemplateSet();
  templates.add("page", `{{.form.select .name .rates}}`);
  const form = new FormState({ l: [{ rate: 16 }] });
  const render = (name) => templates.render("page", { form, name, rates: [[19, "Full"]] });

  assertEquals(
    render("l[0][rate]"),
    '<select name="l[0][rate]"><option value="19">Full</option>' +
      '<option value="16" selected>16</option></select>',
  );
  assertEquals(
    render("l[1][rate]"),
    '<select name="l[1][rate]"><option value="19">Full</option></select>' +
      '<input name="_stored:preset:l[1][rate]" type="hidden" value="19">',
  );
});

Deno.test("a refused form keeps its hints, and its spare row stays one", async () => {
  const spare = "lines[0][qty]=&lines[0][rate]=19&_stored:preset:lines[0][rate]=19";
  const { dirname } = new FormState({ a: "" }).input("a");
  const { form } = await refuse(new URLSearchParams(`pin=x&a=&${dirname}=ltr&b=&${spare}`));
  assertEquals([form.input("a").dirname, form.input("b").dirname], [dirname, undefined]);
  assertEquals(form.rows("lines", 1), ["lines[0]"]);
});
