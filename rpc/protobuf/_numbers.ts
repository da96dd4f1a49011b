import { printGeneral } from "../../_internal/float_text.ts";

function special(value: number): string | undefined {
  if (value === Infinity) return "inf";
  if (value === -Infinity) return "-inf";
  return Number.isNaN(value) ? "nan" : undefined;
}

/** A double as descriptors and text format write it: 15 digits, 17 where that does not bring back the value. */
export function formatDouble(value: number): string {
  const text = special(value);
  if (text !== undefined) return text;
  const short = printGeneral(value, 15);
  return Number(short) === value ? short : printGeneral(value, 17);
}

/** A float as descriptors and text format write it: 6 digits, 9 where that does not bring back the value. */
export function formatFloat(value: number): string {
  const float = Math.fround(value);
  const text = special(float);
  if (text !== undefined) return text;
  const short = printGeneral(float, 6);
  return Math.fround(Number(short)) === float ? short : printGeneral(float, 9);
}
