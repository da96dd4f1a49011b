/** Predicts what a browser makes of an input's value (HTML, section 4.10.5.1: value sanitization). */
import { NUMBER } from "./_scalars.ts";

/** Chromium sends the domain of an address in Punycode. */
function withAsciiDomain(address: string): string {
  return address.replace(
    /(?<=@)[^@]*\P{ASCII}[^@]*$/u,
    (domain) => URL.canParse(`http://${domain}`) ? new URL(`http://${domain}`).hostname : domain,
  );
}

/** Returns the text that an `<input>` sends for a value that the user leaves alone. */
export function predictSentText(type: string, value: string): string {
  const line = value.replace(/[\r\n]/g, "");
  switch (type) {
    case "hidden":
      return value;
    case "email":
      return withAsciiDomain(line.trim());
    case "url":
      return line.trim();
    case "number":
      return NUMBER.test(value) ? value : "";
    case "color":
      return /^#[\da-f]{6}$/i.test(value) ? value.toLowerCase() : "#000000";
    case "date":
    case "datetime-local":
    case "month":
    case "time":
      return /^\d\d[\d:.T-]+$/.test(value) ? value : "";
    default:
      return line;
  }
}
