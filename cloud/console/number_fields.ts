/** Whole-number inputs of a form: one description gives the markup and the check. */

export interface NumberField {
  readonly label: string;
  readonly min: number;
  readonly max: number;
  readonly value: number;
}

/** The template of the inputs, for the `fields` that {@linkcode readNumbers} returns. */
export const NUMBER_INPUTS =
  `{{range .fields}}<label>{{.label}}<input class="field" type="number" name="{{.name}}" min="{{.min}}" max="{{.max}}" value="{{.value}}" required></label>{{end}}`;

/** Lays the inputs of a form with the class `fields` side by side. */
export const FIELDS_STYLE = `
.form.fields { grid-template-columns: repeat(auto-fit, minmax(130px, 1fr)); align-items: end; }
.fields .field, .fields .button { height: 36px; }
.fields .double { grid-column: span 2; }`;

/** Reads the fields from a form. A value out of range is clamped, which the form then shows. */
export function readNumbers<Name extends string>(
  described: Readonly<Record<Name, NumberField>>,
  form: URLSearchParams,
): { fields: (NumberField & { name: string })[]; values: Record<Name, number> } {
  const fields = Object.entries<NumberField>(described).map(([name, field]) => {
    const given = parseInt(form.get(name) ?? "");
    const value = Number.isNaN(given)
      ? field.value
      : Math.min(field.max, Math.max(field.min, given));
    return { ...field, name, value };
  });
  const values = Object.fromEntries(fields.map(({ name, value }) => [name, value]));
  return { fields, values: values as Record<Name, number> };
}
