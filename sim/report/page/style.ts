/**
 * CSS of a drill's report. Its colours contrast with light and dark backgrounds, and with white
 * text.
 */
export const STYLE = `
:root { --zone-0: #00609c; --zone-1: #a35200; --zone-2: #00705a; --fault: #6b4a8e }
@media screen and (prefers-color-scheme: dark) { :root { --zone-0: #1673b5; --zone-1: #b86414; --zone-2: #118069; --fault: #8460ab } }
svg .on-bar { fill: #fff } svg .legend { paint-order: stroke; stroke: var(--paper); stroke-width: 4px; stroke-linejoin: round } svg text.mark { fill: var(--ink); font-weight: 600 }
svg line.mark { stroke: var(--ink); stroke-width: 1; stroke-dasharray: 2 3; opacity: .75 } svg .cursor { stroke: var(--ink); stroke-width: 1 }
svg .fault { fill: var(--fault) } svg .fault.idle { fill: none; stroke: var(--fault); stroke-dasharray: 3 2 }
svg .zone-0 { fill: var(--zone-0) } svg .zone-1 { fill: url(#zone-1) } svg .zone-2 { fill: url(#zone-2) }
svg .zone-3 { fill: #4d5a66 } svg .zone-4 { fill: #8a2f6b } svg .zone-5 { fill: #6b6400 }
svg .leaderless { fill: var(--line-b) }
svg .line { fill: none; stroke-width: 1.6 } svg .area { stroke-width: 1 }
svg .served, svg .open { fill: var(--line-a); fill-opacity: .35; stroke: var(--line-a) } svg .errors { fill: var(--line-b); fill-opacity: .4; stroke: var(--line-b) }
svg .offered { stroke: var(--ink); stroke-dasharray: 4 3 } svg .p50 { stroke: var(--line-a); stroke-dasharray: 5 2 } svg .p99 { stroke: var(--line-b) }
header + section h2 { margin-top: .6rem } figcaption { max-width: none; margin-top: .5rem } figcaption b { color: var(--ink) } svg.narrow { display: none }
@media screen and (max-width: 60rem) { svg.wide { display: none } svg.narrow { display: block; max-width: 36rem } }
.failed { border-left: 4px solid var(--wrong); background: var(--panel); padding: .1rem .6rem; margin: .6rem 0 } .failed td:first-child { color: var(--wrong); font-weight: 600 }
.hatches { position: absolute; width: 0; height: 0 }
.readout { min-height: 1.4em; font-size: .85rem; color: var(--quiet); font-variant-numeric: tabular-nums }
@media print { .readout { display: none } }`;

/**
 * SVG fill patterns that distinguish zones without colour, for colour-blind readers and greyscale
 * print.
 */
export const HATCHES = `<svg class="hatches" aria-hidden="true"><defs>
<pattern id="zone-1" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="7" height="7" fill="var(--zone-1)"/><path d="M0 0V7" stroke="#fff" stroke-opacity=".38" stroke-width="2"/></pattern>
<pattern id="zone-2" width="6" height="6" patternUnits="userSpaceOnUse"><rect width="6" height="6" fill="var(--zone-2)"/><circle cx="2" cy="2" r="1.1" fill="#fff" fill-opacity=".55"/></pattern>
</defs></svg>`;
