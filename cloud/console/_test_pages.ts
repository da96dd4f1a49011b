/** Checks that run inside a page of the browser, as source text. */

/**
 * Texts whose contrast with what is behind them is below WCAG's AA: 4.5, or 3 for large ones. Each as
 * `contrast text`.
 */
export const LOW_CONTRAST = String.raw`(() => {
  const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
  const parsed = new Map();
  const parse = (color) => {
    if (parsed.has(color)) return parsed.get(color);
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b, a] = canvas.getImageData(0, 0, 1, 1).data;
    parsed.set(color, [r, g, b, a / 255]);
    return parsed.get(color);
  };
  const over = (top, below) => {
    const a = top[3];
    return [0, 1, 2].map((i) => top[i] * a + below[i] * (1 - a)).concat(1);
  };
  const behind = (element) => {
    const layers = [];
    for (let at = element; at; at = at.parentElement) layers.push(parse(getComputedStyle(at).backgroundColor));
    return layers.reverse().reduce((below, top) => over(top, below), [255, 255, 255, 1]);
  };
  const luminance = (color) => {
    const [r, g, b] = color.slice(0, 3).map((part) => {
      const share = part / 255;
      return share <= 0.04045 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4;
    });
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const found = new Set();
  const check = (element, text, style) => {
    const box = element.getBoundingClientRect();
    if (!text.trim() || box.width <= 1 || box.height <= 1 || style.visibility === "hidden") return;
    const background = behind(element);
    const color = over(parse(style.fill !== "rgb(0, 0, 0)" && element instanceof SVGElement ? style.fill : style.color), background);
    if (parse(style.color)[3] === 0) return;
    const [light, dark] = [luminance(color), luminance(background)].sort((a, b) => b - a);
    const contrast = (light + 0.05) / (dark + 0.05);
    const size = parseFloat(style.fontSize), isLarge = size >= 24 || (size >= 18.66 && style.fontWeight >= 700);
    if (contrast < (isLarge ? 3 : 4.5)) found.add(contrast.toFixed(2) + " " + text.trim().slice(0, 40));
  };
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    if (element.checkVisibility()) check(element, walker.currentNode.data, getComputedStyle(element));
  }
  for (const field of document.querySelectorAll("input, textarea")) {
    if (!field.checkVisibility()) continue;
    check(field, field.value, getComputedStyle(field));
    if (field.placeholder) check(field, field.placeholder, getComputedStyle(field, "::placeholder"));
  }
  return [...found];
})()`;

/** Elements that stand out of the window or out of a box that hides or cuts them off without a sign. */
export const CUT_OFF = String.raw`(() => {
  const found = new Set();
  const width = document.documentElement.clientWidth;
  for (const element of document.querySelectorAll("main *, header *")) {
    if (!element.checkVisibility() || element.closest("svg, .sr, pre[aria-hidden]")) continue;
    const box = element.getBoundingClientRect();
    if (box.width === 0) continue;
    const name = element.tagName.toLowerCase() + " " + (element.textContent || "").trim().slice(0, 40);
    let scrolls = false;
    for (let at = element.parentElement; at; at = at.parentElement) {
      if (/auto|scroll/.test(getComputedStyle(at).overflowX)) scrolls = true;
    }
    if (!scrolls && (box.right > width + 1 || box.left < -1)) found.add("outside: " + name);
    const style = getComputedStyle(element);
    const isCut = element.scrollWidth > element.clientWidth + 1 && /hidden|clip/.test(style.overflowX);
    if (isCut && style.textOverflow !== "ellipsis") found.add("cut: " + name);
  }
  return [...found];
})()`;
