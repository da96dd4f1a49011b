/** The form that adds a key on the console's page. */
import { decode } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";
import { SHAPES } from "./_shapes.ts";
import { bytesOf, runAll, secondsOf } from "./_value.ts";

export const NEW_KEY_TEMPLATE = `{{with .newKey}}
<form class="panel form" id="new-key" method="post" action="{{.action}}"><h2>New key</h2>
<nav class="tabs" aria-label="Type">{{range .types}}<a href="{{.href}}"{{if .isCurrent}} aria-current="true"{{end}}>{{.name}}</a>{{end}}</nav>
<div class="row fields"><label>Name<input class="field code" name="name" value="{{.name}}" required autocomplete="off" autocapitalize="off" spellcheck="false"></label>
<label>TTL in seconds<input class="field" name="seconds" value="{{.seconds}}" inputmode="numeric" placeholder="No limit" autocomplete="off"></label></div>
{{- range .inputs}}<label>{{.label}}<textarea class="field code" name="{{.name}}" rows="{{if eq .label "Value"}}4{{else}}1{{end}}" spellcheck="false">
{{.text}}</textarea></label>{{end}}
<p><button class="button primary" name="action" value="create">Add key</button></p>
</form>{{end}}`;

type KeyType = Pick<typeof SHAPES[string], "inputs" | "add">;

const ONE_VALUE = [{ name: "first", label: "Value" }];
const TYPES = new Map<string, KeyType>([
  ["string", { inputs: ONE_VALUE, add: (key, value) => ["SET", key, value] }],
  ...Object.entries(SHAPES),
  ["JSON", { inputs: ONE_VALUE, add: (key, text) => ["JSON.SET", key, "$", text] }],
]);

function typeNamed(name: string): KeyType {
  const type = TYPES.get(name);
  if (type === undefined) throw new Error(`There is no type ${name}.`);
  return type;
}

/** Returns the `newKey` of the template. After a refusal, `sent` has what the user typed. */
export async function describeNewKey(
  session: RedisSession,
  typeName: string,
  linkTo: (parameters: Record<string, string>, route?: string) => string,
  sent?: FormData,
): Promise<object> {
  // The server's version and modules decide which types it has.
  const commands = [...TYPES.values()].map((type) => type.add("", "", "")[0]!);
  const [known] = await session.ask([["COMMAND", "INFO", ...commands]]);
  const offered = [...TYPES.keys()].filter((_, at) => !Array.isArray(known) || known[at] !== null);

  const typed = (name: string) => sent?.get(name) ?? "";
  return {
    action: linkTo({ new: typeName }, "/create"),
    types: offered.map((name) => (
      { name, href: linkTo({ new: name }), isCurrent: name === typeName }
    )),
    name: typed("name"),
    seconds: typed("seconds"),
    inputs: typeNamed(typeName).inputs.map((input) => ({ ...input, text: typed(input.name) })),
  };
}

/** Adds a key unless its name is taken, and returns the name as a byte string. */
export async function createKey(
  session: RedisSession,
  typeName: string,
  form: FormData,
): Promise<string> {
  const key = bytesOf(form, "name");
  if (key === "") throw new Error("A key needs a name.");
  // A transaction would keep the key even if its EXPIRE failed.
  const seconds = secondsOf(form);

  const commands = [typeNamed(typeName).add(key, bytesOf(form, "first"), bytesOf(form, "second"))];
  if (seconds !== "") commands.push(["EXPIRE", key, seconds]);
  await runAll(session, [["WATCH", key]]);
  const [count] = await session.look([["EXISTS", key]]);
  if (count !== 0 || await runAll(session, [["MULTI"], ...commands, ["EXEC"]]) === null) {
    throw new Error(`The key ${decode(key)} already exists. Choose another name.`);
  }
  return key;
}
