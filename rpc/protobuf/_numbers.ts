/** `%.*g` of C: so many significant digits, no zeros at the end, an exponent of at least two digits. */
function general(value: number, digits: number): string {
  const [mantissa, exponent] = value.toExponential(digits - 1).split("e") as [string, string];
  const power = Number(exponent);
  if (power >= -4 && power < digits) {
    const fixed = value.toFixed(Math.min(100, Math.max(0, digits - 1 - power)));
    return fixed.includes(".") ? fixed.replace(/\.?0+$/, "") : fixed;
  }
  const short = mantissa.includes(".") ? mantissa.replace(/\.?0+$/, "") : mantissa;
  return `${short}e${power < 0 ? "-" : "+"}${String(Math.abs(power)).padStart(2, "0")}`;
}

function special(value: number): string | undefined {
  if (value === Infinity) return "inf";
  if (value === -Infinity) return "-inf";
  if (Object.is(value, -0)) return "-0";
  return Number.isNaN(value) ? "nan" : undefined;
}

/** A double as descriptors and text format write it: 15 digits, 17 where that does not bring back the value. */
export function formatDouble(value: number): string {
  const text = special(value);
  if (text !== undefined) return text;
  const short = general(value, 15);
  return Number(short) === value ? short : general(value, 17);
}

/** A float as descriptors and text format write it: 6 digits, 9 where that does not bring back the value. */
export function formatFloat(value: number): string {
  const float = Math.fround(value);
  const text = special(float);
  if (text !== undefined) return text;
  const short = general(float, 6);
  return Math.fround(Number(short)) === float ? short : general(float, 9);
}
