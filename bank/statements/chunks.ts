const ROWS_AT_ONCE = 500;

export async function* inChunks<Row>(rows: AsyncIterable<Row>): AsyncGenerator<Row[]> {
  const chunk: Row[] = [];
  for await (const row of rows) if (chunk.push(row) === ROWS_AT_ONCE) yield chunk.splice(0);
  if (chunk.length > 0) yield chunk;
}
