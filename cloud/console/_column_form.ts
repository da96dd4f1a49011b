/** The form that adds, changes or drops a column of a table. */
import { definitionOf, TYPES } from "./_new_table.ts";
import {
  type DatabaseObject,
  type DatabaseView,
  quoteName,
  type Structure,
} from "./database_view.ts";
import { checkSeen, markOf } from "./marks.ts";
import { quoteNewName } from "./_table_names.ts";

export const COLUMN_FORM: string =
  `{{with .columnForm}}<form class="panel form" id="column-form" method="post" action="{{.action}}">
<h2>{{if .old}}Column {{.old}}{{else}}New column{{end}}</h2><input type="hidden" name="seen" value="{{.seen}}">
{{- if .problem}}<p class="banner" id="error" role="alert">{{.problem}}</p>{{end}}
<datalist id="types">{{range .types}}<option value="{{.}}"></option>{{end}}</datalist>
<div class="row fields"><label>Name<input class="field code" name="name" value="{{.name}}" required autocomplete="off"></label>
{{- if .canDefine}}
<label>Type<input class="field code" name="type" value="{{.type}}" list="types" required autocomplete="off"></label>
<label>Default, in SQL<input class="field code" name="default" value="{{.default}}" autocomplete="off"></label>
{{- if .old}}<label>Convert with (USING)<input class="field code" name="using" value="{{.using}}" placeholder="Optional" autocomplete="off"></label>{{end}}
{{- end}}</div>
{{- if .canDefine}}<label class="check"><input type="checkbox" name="required" {{if .isRequired}}checked{{end}}> NOT NULL</label>{{end}}
<div class="row"><button class="button primary" name="do" value="save">Save</button><a class="button" href="{{$.links.rows}}&amp;view=structure">Cancel</a>
{{- if .old}}<button class="button danger push" name="do" value="drop" formnovalidate data-confirm="Drop the column {{.old}} with all of its values?">Drop column</button>{{end}}</div>
</form>{{end}}`;

interface Fields extends Record<"name" | "type" | "default" | "using", string> {
  readonly isRequired: boolean;
}

function readFields(form: FormData): Fields {
  const text = (name: string): string => String(form.get(name) ?? "");
  return {
    name: text("name"),
    type: text("type").trim(),
    default: text("default").trim(),
    using: text("using").trim(),
    isRequired: form.has("required"),
  };
}

/** Returns a column as an untouched form sends it. An empty name stands for a new column. */
function fieldsOf({ columns }: Structure, name: string): Fields {
  if (name === "") return { name, type: "text", default: "", using: "", isRequired: false };
  const column = columns.find((column) => column.name === name);
  if (column === undefined) throw new Error(`There is no column ${name}.`);

  const asInput = (text: string) => text.replace(/[\r\n]/g, "");
  return {
    name: asInput(name),
    type: asInput(column.type),
    default: asInput(column.default).trim(),
    using: "",
    isRequired: !column.isNullable,
  };
}

function markOfColumn({ columns }: Structure, name: string): string {
  return markOf(JSON.stringify(columns.find((column) => column.name === name)));
}

/** Returns the data of {@linkcode COLUMN_FORM}. After a refusal, `sent` has what the user typed. */
export function describeColumnForm(
  { dialect }: DatabaseView,
  structure: Structure,
  name: string,
  sent?: FormData,
): object {
  const seen = markOfColumn(structure, name);
  // The fields of a form that is out of date would undo the other change.
  const isKept = sent && ((sent.get("seen") ?? seen) === seen || seen === markOf(undefined));
  return {
    ...isKept ? readFields(sent) : fieldsOf(structure, name),
    seen,
    old: name,
    types: TYPES[dialect],
    // SQLite cannot change the type or the default of a column.
    canDefine: name === "" || dialect === "postgres",
  };
}

/** Returns the actions of `ALTER COLUMN` for the fields that have changed. */
function changesOf(old: Fields, wanted: Fields): string[] {
  const hasNewDefault = wanted.default !== old.default;
  const changes: string[] = [];
  // The old default may not suit the new type.
  if (hasNewDefault) changes.push("DROP DEFAULT");
  if (old.isRequired && !wanted.isRequired) changes.push("DROP NOT NULL");

  // No cast is added, since one would shorten values without an error.
  if (wanted.using !== "") changes.push(`TYPE ${wanted.type} USING (${wanted.using})`);
  else if (wanted.type !== old.type) changes.push(`TYPE ${wanted.type}`);

  if (hasNewDefault && wanted.default !== "") changes.push(`SET DEFAULT (${wanted.default})`);
  if (wanted.isRequired && !old.isRequired) changes.push("SET NOT NULL");
  return changes;
}

/** Makes all changes that the form of a column asks for, or none. */
export async function changeColumn(
  view: DatabaseView,
  table: DatabaseObject,
  name: string,
  form: FormData,
): Promise<void> {
  const alter = async (actions: string[]): Promise<void> => {
    await view.write(actions.map((action) => `ALTER TABLE ${table.sql} ${action}`));
  };
  const structure = await view.structure(table);
  checkSeen(form.get("seen"), markOfColumn(structure, name), `The column ${name}`);
  const column = `COLUMN ${quoteName(name)}`;
  if (form.get("do") === "drop") return await alter([`DROP ${column}`]);

  const wanted = readFields(form);
  if (wanted.name.trim() === "") throw new Error("A column needs a name.");
  if (name === "") {
    const draft = { ...wanted, name: wanted.name.trim(), target: "", isKey: false };
    return await alter([`ADD COLUMN ${definitionOf(view, draft, [])}`]);
  }

  const old = fieldsOf(structure, name);
  const changes = view.dialect === "postgres" ? changesOf(old, wanted) : [];
  const actions = changes.map((change) => `ALTER ${column} ${change}`);
  if (wanted.name !== old.name) {
    actions.push(`RENAME ${column} TO ${quoteNewName(view, wanted.name.trim())}`);
  }
  await alter(actions);
}
