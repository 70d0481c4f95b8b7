# Print the arguments, or the lines of standard input; see ../job.sh.

answers = IO.new(3, 'w') if ENV['ANSWERS']
$stdout.sync = true if ARGV.empty?
(ARGV.empty? ? $stdin : ARGV).each do |message|
  sleep ENV['PAUSE'].to_f
  puts message
  answers&.syswrite("0\n")
end
