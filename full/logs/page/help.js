// The help popover, with example queries and keyboard shortcuts.
'use strict';

// Each example is [query, English explanation, Korean explanation].
const exampleQueries = [
  ['127.0.0.1:5432', 'any text pasted from a line', '로그에서 복사한 내용 그대로'],
  ['refused timeout', 'both words, in any field', '필드와 관계없이 두 단어 모두 포함'],
  ['"connection refused"', 'an exact phrase', '정확히 일치하는 문구'],
  [
    'level:error',
    'a word in one field; click a value to add such a filter',
    '특정 필드에서 검색 (값을 누르면 자동으로 입력돼요)',
  ],
  ['service:pay*', 'words with this prefix', '이 글자로 시작하는 단어'],
  ['*fus*', 'part of a word', '단어의 일부'],
  ['~"time(d )?out"', 'a regular expression', '정규 표현식'],
  ['level:IN [warn error]', 'any of these values', '여러 값 중 하나'],
  [
    'status:>=500',
    'a comparison (also >, <= and <), or a range such as [400 TO 500}',
    '비교(>, <=, <도 가능) 또는 [400 TO 500} 같은 범위',
  ],
  ['user:="Kim, J."', 'the exact value of a field', '값 전체가 정확히 일치'],
  ['trace_id:*', 'lines that have this field', '이 필드가 있는 로그'],
  [
    'level:error service:pay',
    'both conditions; AND is optional',
    '두 조건 모두 만족 (AND는 생략 가능)',
  ],
  [
    '(timeout OR refused) NOT path:health',
    'either word, except in lines that match path:health',
    '두 단어 중 하나를 포함하되 path:health는 제외',
  ],
];

function exampleNode([q, english, korean]) {
  const tryQuery = () => {
    $('help').hidePopover();
    changeSearch({ q });
  };
  const tryButton = button(q, tryQuery, 'code');
  tryButton.title = t('tryQuery');
  return make('li', {}, tryButton, make('span', {}, ko ? korean : english));
}

function fillHelp() {
  $('examples').replaceChildren(...exampleQueries.map(exampleNode));
  // In the text, the names of keys are in angle brackets. Splitting at the brackets puts those
  // names at the odd indexes.
  const parts = t('shortcuts').split(/[<>]/);
  $('shortcuts').append(...parts.map((part, i) => (i % 2 ? make('kbd', {}, part) : part)));
}
