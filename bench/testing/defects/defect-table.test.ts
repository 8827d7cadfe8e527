import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Cell, defectTable } from './defect-table.js';

const page = readFileSync(new URL('../../../docs/reference/what-checks-see.md', import.meta.url), 'utf8');
const [[, ...columns] = [], ...rows] = page
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) => line.slice(2, -2).replaceAll('`', '').split(' | '));

function wordOf(cell: Cell): string {
  if (typeof cell === 'string') return cell;
  expect(page.replaceAll('\n', ' ')).toContain(cell.unseen);
  return 'cannot be seen';
}

test('the reference has every cell of the table', () => {
  expect(rows.map(([defect]) => defect)).toEqual(Object.keys(defectTable));
  Object.values(defectTable).forEach(({ loads }, index) => {
    const [defect, ...words] = rows[index]!;
    for (const cells of Object.values(loads).filter((cells) => typeof cells !== 'string'))
      for (const [command, cell] of Object.entries(cells))
        expect(words[columns.indexOf(command.split(' ')[0]!)], `${defect}, ${command}`).toBe(wordOf(cell));
  });
});
