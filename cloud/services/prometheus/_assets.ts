/** The styles of the Prometheus page's queries. */

export const STYLE: string = `
.grid.two { align-items: start; }
.source { overflow-wrap: anywhere; }
#graph { height: 320px; }
#legend { display: grid; gap: 0; }
td.text { width: 99%; min-width: 160px; overflow-wrap: anywhere; }
td.lines { white-space: pre; }
`;
