import { language } from './language.ts'
import { speaker } from './spoken.ts'

const words: Readonly<Record<string, string>> = {
  array: '列表',
  cores: '核数',
  boolean: 'true 或 false',
  none: '留空',
  number: '数字',
  string: '文本',
  undefined: '空',
  object: '对象',
  record: '对象',
  'a command': '命令',
  'a constraint': '节点条件',
  'a day': '日期',
  'a duration': '时长',
  'a key': '键',
  'a name': '名称',
  'a number above 0': '大于 0 的数',
  'a part of a model’s name': '型号名称的一部分',
  'a password': '密码',
  'a path': '路径',
  'a role': '角色',
  'a size': '大小',
  'a text': '文本',
  'a text or a number': '文本或数字',
  'a time': '时间',
  'a time after its begin': '晚于开始时间的时间',
  'a time to come': '将来的时间',
  'a version': '版本号',
  'a whole number': '整数',
  'an image': '镜像',
  'an image name': '镜像名称',
  'at least one character': '至少一个字符',
  'no control characters': '不含控制字符的文本',
  'no spaces': '不含空格的文本',
  'one node or more': '至少一个节点',
  'pack or spread': 'pack 或 spread',
  resources: '资源',
  'the name of a file': '文件名',
  'the name of a secret': '机密的名称',
  'the name of a variable': '变量名',
  'true or false': 'true 或 false',
  'a variable name: letters, digits and "_"': '变量名：字母、数字和“_”',
  'letters, digits, ".", "_" or "-", beginning and ending with a letter or digit':
    '字母、数字、“.”、“_”或“-”，且以字母或数字开头和结尾',
  'no file with this SHA-256 was uploaded': '没有上传过具有此 SHA-256 的文件',
  'unknown field': '未知字段',
}

/** How a request's fields are refused, by the contract in the page and by agents. */
const forms: readonly (readonly [RegExp, string])[] = [
  [/^(.+), not ((?:"|'|“|\d).*)$/, '{1}，而不是 $2'],
  [/^Invalid input: expected (\w+), received (\w+)$/, '应为{1}，而不是{2}'],
  [/^Too (?:big|small): expected \w+ to (?:be|have) (\S+).*$/, '应为 $1'],
  [/^expected no (?:number|price) below (\S+)$/, '应不小于 $1'],
  [/^expected at most the highest class of the queue, (\S+)$/, '应不高于该队列的最高优先级 $1'],
  [/^expected at most the longest timeout of the queue, (.+) seconds$/, '应不超过该队列的最长时限 $1 秒'],
  [
    /^expected a timeout: the queue (\S+) takes at most (.+) seconds$/,
    '需要设置时限：队列 $1 最多接受 $2 秒',
  ],
  [/^expected at most the limit of (.+) GPUs?$/, '应不超过上限 $1 个 GPU'],
  [/^expected at most (\S+) characters$/, '应不超过 $1 个字符'],
  [/^expected at most (\S+)(?: .+)?$/, '应不超过 $1'],
  [/^expected at least (\d\S*)(?: .+)?$/, '应不小于 $1'],
  [/^expected a whole number of GPUs from (\d+) to (\d+)$/, 'GPU 数应为 $1 到 $2 的整数'],
  [/^expected (?:one|some) of:? (.+)$/, '应为以下之一：$1'],
  [
    /^expected a unit too, such as (\S+) or (\S+): (\S+) alone is bytes$/,
    '还需要单位，例如 $1 或 $2：单独的 $3 表示字节',
  ],
  [/^expected a unit too, such as (\S+) or (\S+)$/, '还需要单位，例如 $1 或 $2'],
  [/^expected ([^,]+?),? such as (.+)$/, '应为{1}，例如 $2'],
  [/^expected (.+)$/, '应为{1}'],
  [/^unknown field; did you mean "(.+)"\?$/, '未知字段；是否想写“$1”？'],
  [/^unknown resource (.+); known: (.+)$/, '未知资源 $1；可用：$2'],
  [/^there is no (?:user|team|queue|node|secret|environment) (\S+)$/, '不存在 $1'],
  [/^(\S+) is given twice$/, '$1 重复'],
  [/^(\S+) and (\S+) exclude each other$/, '$1 和 $2 不能同时使用'],
]

/** What is wrong with a field, in the console's language. */
export const fieldFault = speaker(words, forms)

const yamlFaults: Readonly<Record<string, string>> = {
  BAD_INDENT: '缩进不正确',
  BLOCK_AS_IMPLICIT_KEY: '同一行中不能再嵌套映射',
  BLOCK_IN_FLOW: '方括号或花括号内不能使用缩进写法',
  DUPLICATE_KEY: '键重复',
  MISSING_CHAR: '缺少字符，例如引号、逗号或右括号',
  MULTILINE_IMPLICIT_KEY: '键必须写在一行内，并以冒号结尾',
  TAB_AS_INDENT: '缩进请使用空格，不要使用制表符',
  UNEXPECTED_TOKEN: '此处有多余的字符',
}

/** What keeps a text from being YAML: `message` as the parser says it. */
export const yamlFault = (code: string, message: string): string =>
  language === 'zh' ? (yamlFaults[code] ?? `YAML 有误：${message}`) : message
