// Small graphs of the last minutes. They are drawn of what the page has seen: nothing is kept
// on the node.

const most = 150; // samples; one every two seconds makes five minutes
const height = 40;

function svg(tag, attributes) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  return e;
}

// graph adds one to an element and returns what takes its next value. say writes a value for people.
export function graph(into, title, say) {
  const values = [];
  const now = document.createElement("strong");
  const caption = document.createElement("figcaption");
  caption.append(title + " ", now);
  const line = svg("polyline", { fill: "none", "vector-effect": "non-scaling-stroke" });
  const picture = svg("svg", { viewBox: `0 0 ${most - 1} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": title });
  picture.append(line);
  const figure = document.createElement("figure");
  figure.append(caption, picture);
  into.append(figure);
  return (value) => {
    values.push(value);
    if (values.length > most) values.shift();
    const top = Math.max(...values) || 1;
    const step = (most - 1) / Math.max(values.length - 1, 1); // the samples so far fill the width
    line.setAttribute("points", values.map((v, i) => `${(i * step).toFixed(1)},${(height - 1 - (height - 2) * v / top).toFixed(1)}`).join(" "));
    now.textContent = say(value);
    picture.setAttribute("aria-label", `${title} over the last minutes, at most ${say(top)}`);
  };
}
