/**
 * Writes rows as a workbook with one sheet (Office Open XML, ECMA-376 part 1, section 18). Each cell
 * has its type, so the reader's language changes no value and no text runs as a formula. A number or
 * a time that a spreadsheet would round is written as text.
 */
import { fileTextOf, TypedText } from "./cells.ts";
import { formatNumber } from "./format.ts";
import { writeZip } from "./_zip.ts";

type Rows = readonly (readonly unknown[])[];

/** Excel's limits. */
const MAX_ROWS = 1_048_576;
const MAX_CELL_CHARACTERS = 32_767;
const MAX_DIGITS = 15;
const MAX_EXPONENT = 307;

const DAY_MS = 86_400_000;
const DAY_ZERO_MS = Date.UTC(1899, 11, 30);
/** Spreadsheets disagree on earlier days, since Excel takes 1900 for a leap year. */
const FIRST_DAY = "1900-03-01";
const TIME = /^(?<day>\d{4}-\d\d-\d\d)(?: (?<time>\d\d:\d\d:\d\d(?<fraction>\.\d{1,3})?))?$/;
/** Characters that XML cannot carry, and an underscore that would begin the escape for one. */
const ESCAPED = /[^\P{Cc}\t\n]|[\ufffe\uffff]|_(?=x[\da-f]{4}_)/giu;

/** The formats of cells. Style 0 is that of the reader, and each of these has its index plus one. */
const FORMATS = ["0", "yyyy-mm-dd", "yyyy-mm-dd hh:mm:ss", "yyyy-mm-dd hh:mm:ss.000", "@"] as const;
const FIRST_CUSTOM_FORMAT = 164;
const COLUMN_WIDTH = 22;

const XML = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n';
const SCHEMAS = "http://schemas.openxmlformats.org";
const MAIN = `${SCHEMAS}/spreadsheetml/2006/main`;
const RELATIONSHIPS = `${SCHEMAS}/officeDocument/2006/relationships`;
const CONTENT_TYPE = "application/vnd.openxmlformats-officedocument.spreadsheetml";

const TYPES = `${XML}<Types xmlns="${SCHEMAS}/package/2006/content-types">
<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Override PartName="/xl/workbook.xml" ContentType="${CONTENT_TYPE}.sheet.main+xml"/>
<Override PartName="/xl/styles.xml" ContentType="${CONTENT_TYPE}.styles+xml"/>
<Override PartName="/xl/worksheets/sheet1.xml" ContentType="${CONTENT_TYPE}.worksheet+xml"/></Types>`;

const WORKBOOK = `${XML}<workbook xmlns="${MAIN}" xmlns:r="${RELATIONSHIPS}">
<sheets><sheet name="Rows" sheetId="1" r:id="worksheet"/></sheets></workbook>`;

function stylesXml(): string {
  const formats = FORMATS.map((code, at) =>
    `<numFmt numFmtId="${FIRST_CUSTOM_FORMAT + at}" formatCode="${code}"/>`
  );
  const styles = FORMATS.map((_, at) =>
    `<xf numFmtId="${FIRST_CUSTOM_FORMAT + at}" applyNumberFormat="1"/>`
  );
  return `${XML}<styleSheet xmlns="${MAIN}"><numFmts>${formats.join("")}</numFmts>
<fonts><font><sz val="11"/><name val="Calibri"/></font></fonts>
<fills><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders><border/></borders><cellStyleXfs><xf numFmtId="0"/></cellStyleXfs>
<cellXfs><xf numFmtId="0"/>${styles.join("")}</cellXfs></styleSheet>`;
}

/** Takes the paths of parts by the types of their relationships, which are also their IDs. */
function relationshipsXml(targets: Readonly<Record<string, string>>): string {
  const list = Object.entries(targets).map(([type, target]) =>
    `<Relationship Id="${type}" Type="${RELATIONSHIPS}/${type}" Target="${target}"/>`
  );
  const namespace = `${SCHEMAS}/package/2006/relationships`;
  return `${XML}<Relationships xmlns="${namespace}">${list.join("")}</Relationships>`;
}

/** The attributes and the content of a cell's element. */
type CellXml = readonly [attributes: string, content: string];

function styleOf(format: typeof FORMATS[number]): string {
  return `s="${FORMATS.indexOf(format) + 1}"`;
}

function asText(text: string): CellXml {
  if (text.length > MAX_CELL_CHARACTERS) {
    throw new RangeError(
      `A spreadsheet's cell holds ${formatNumber(MAX_CELL_CHARACTERS)} characters: download CSV.`,
    );
  }
  const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;")
    .replace(ESCAPED, (character) => {
      const code = character.charCodeAt(0).toString(16).toUpperCase();
      return `_x${code.padStart(4, "0")}_`;
    });
  return [`t="inlineStr" ${styleOf("@")}`, `<is><t xml:space="preserve">${escaped}</t></is>`];
}

function asNumber(text: string): CellXml | undefined {
  const digits = text.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  const exponent = digits === "" ? 0 : Math.log10(Math.abs(Number(text)));
  if (digits.length > MAX_DIGITS || !(Math.abs(exponent) <= MAX_EXPONENT)) return undefined;
  // The reader's own format would show a long integer with an exponent.
  return [/^-?\d+$/.test(text) ? styleOf("0") : "", `<v>${text}</v>`];
}

function asTime(text: string): CellXml | undefined {
  const { day, time, fraction } = TIME.exec(text)?.groups ?? {};
  if (day === undefined || day < FIRST_DAY) return undefined;

  const days = (Date.parse(`${day}T${time ?? "00:00"}Z`) - DAY_ZERO_MS) / DAY_MS;
  const timeFormat = fraction ? "yyyy-mm-dd hh:mm:ss.000" : "yyyy-mm-dd hh:mm:ss";
  return [styleOf(time ? timeFormat : "yyyy-mm-dd"), `<v>${days}</v>`];
}

function cellXmlOf(cell: unknown): CellXml {
  const type = cell instanceof TypedText ? cell.type : typeof cell;
  if (type === "boolean") return ['t="b"', `<v>${Number(cell)}</v>`];

  const text = fileTextOf(cell);
  if (type === "number" || type === "bigint") return asNumber(text) ?? asText(text);
  return (type === "time" ? asTime(text) : undefined) ?? asText(text);
}

/** Returns `A` for 0, and `AA` for 26. */
function lettersOf(index: number): string {
  const last = String.fromCharCode("A".charCodeAt(0) + index % 26);
  return index < 26 ? last : lettersOf(Math.floor(index / 26) - 1) + last;
}

async function* sheetXml(
  columns: readonly string[],
  pages: AsyncIterable<Rows>,
): AsyncGenerator<string> {
  const letters = columns.map((_, at) => lettersOf(at));
  let number = 0;
  const rowXml = (row: readonly unknown[]): string => {
    number++;
    if (number > MAX_ROWS) {
      throw new RangeError(`A spreadsheet holds ${formatNumber(MAX_ROWS)} rows: download CSV.`);
    }
    const cells = row.map((cell, at) => {
      if (cell === null || cell === undefined) return "";
      const [attributes, content] = cellXmlOf(cell);
      return `<c r="${letters[at]}${number}" ${attributes}>${content}</c>`;
    });
    return `<row r="${number}">${cells.join("")}</row>`;
  };

  yield `${XML}<worksheet xmlns="${MAIN}">`;
  // A date in a column that is too narrow is shown as ###.
  yield `<sheetFormatPr defaultColWidth="${COLUMN_WIDTH}" defaultRowHeight="15"/>`;
  yield `<sheetData>${rowXml(columns)}`;
  for await (const rows of pages) yield rows.map(rowXml).join("");
  yield "</sheetData></worksheet>";
}

/**
 * Returns the file, which is compressed as the rows come.
 *
 * @throws {RangeError} If there are more rows, or a text is longer, than Excel allows.
 */
export function writeWorkbook(
  columns: readonly string[],
  pages: AsyncIterable<Rows>,
): Promise<Blob> {
  return writeZip({
    "[Content_Types].xml": [TYPES],
    "_rels/.rels": [relationshipsXml({ officeDocument: "xl/workbook.xml" })],
    "xl/workbook.xml": [WORKBOOK],
    "xl/_rels/workbook.xml.rels": [
      relationshipsXml({ worksheet: "worksheets/sheet1.xml", styles: "styles.xml" }),
    ],
    "xl/styles.xml": [stylesXml()],
    // The format allows any name, but ExcelJS looks only for this one.
    "xl/worksheets/sheet1.xml": sheetXml(columns, pages),
  });
}
