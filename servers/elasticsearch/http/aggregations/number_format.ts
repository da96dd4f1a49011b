/** The `format` of numbers: the patterns of Java's `DecimalFormat` without exponents, such as `#,##0.00`. */
import { unsupported } from "../_failure.ts";

const PATTERN = /^([^#0,.;']*)([#,]*[0,]*)(?:\.(0*)(#*))?([^#0,.;'E]*)$/;
const MAX_DIGITS = 20;

/** A `long` is given as its digits. */
export function numberPrinter(format: string): (value: number | string) => string {
  const [, prefix, whole, zeros = "", optional = "", suffix] = PATTERN.exec(format) ?? [];
  if (
    whole === undefined || whole.length > MAX_DIGITS || zeros.length + optional.length > MAX_DIGITS
  ) {
    throw unsupported(`the number format [${format}]`);
  }
  const leastDigits = whole.replace(/[#,]/g, "").length;
  const groupSize = whole.includes(",") ? whole.length - whole.lastIndexOf(",") - 1 : 0;
  const { format: print } = new Intl.NumberFormat("en-US", {
    useGrouping: false,
    minimumFractionDigits: zeros.length,
    maximumFractionDigits: zeros.length + optional.length,
    roundingMode: "halfEven",
  } as Intl.NumberFormatOptions);
  return (value) => {
    const text = print((format.includes("%") ? Number(value) * 100 : value) as number);
    const [integer, fraction] = text.replace("-", "").split(".") as [string, string?];
    const isBare = integer === "0" && leastDigits === 0 && zeros !== "";
    const padded = isBare ? "" : integer.padStart(leastDigits, "0");
    const grouped = groupSize > 0
      ? padded.replace(new RegExp(`\\B(?=(?:\\d{${groupSize}})+$)`, "g"), ",")
      : padded;
    return `${text[0] === "-" ? "-" : ""}${prefix}${grouped}${
      fraction ? `.${fraction}` : ""
    }${suffix}`;
  };
}
